# yaml-language-server: $schema=../../../schemas/blueprint.json
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata:
  name: machines
spec:
  schema:
    group: cloud.example.org
    apiVersion: v1alpha1
    kind: Machine
    description: A virtual machine in one of your VPCs.
    spec:
      vpc: string | required=true description="VPC of this namespace that the machine is connected to"
      cpus: integer | default=2 minimum=1
    status:
      address: ${vm.status.address}
      vpcId: ${vpc.status.vpcId}
    additionalPrinterColumns:
    - {name: VPC, type: string, jsonPath: .spec.vpc}
    - {name: Address, type: string, jsonPath: .status.address}
    - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
  resources:
  # The consumer's network, which is read and never written. As long as it has no id, or isn't there, what depends on
  # it waits.
  - id: vpc
    externalRef:
      apiVersion: network.example.org/v1
      kind: VPC
      metadata:
        name: ${schema.spec.vpc}
  # The machine, on the host. It names no namespace, so each consumer gets its own there.
  - id: vm
    target: host
    holdsData: true # its disk
    unique: [] # its name only counts within the namespace
    template:
      apiVersion: compute.example.org/v1
      kind: VM
      metadata:
        name: ${schema.metadata.name}
      spec:
        vpcId: ${vpc.status.vpcId}
        cpus: ${schema.spec.cpus}
    readyWhen:
    - ${vm.status.phase == "Running"}
  # How to reach it, for the consumer's own programs.
  - id: access
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: ${schema.metadata.name}-access
      data:
        address: ${vm.status.address}
        vpc: ${vpc.status.vpcId}

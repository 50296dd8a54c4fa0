blueprint: ../provider
schemas: [../host/10-vm-crd.yaml]
instance: ../consumer/web-machine.yaml
files: [../consumer/main-vpc.yaml]
statuses:
  vpc: {vpcId: vpc-1}
  vm: {phase: Running, address: 10.20.0.4}
expect:
  children:
    vm:
      spec: {vpcId: vpc-1, cpus: 4}
    access:
      data: {address: 10.20.0.4}
  status: {state: ACTIVE, address: 10.20.0.4}

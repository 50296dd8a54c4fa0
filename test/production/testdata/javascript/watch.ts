// Prints the names of the objects in a watch. usage: node watch.js KUBECONFIG PATH
import { KubeConfig, Watch, type KubernetesObject } from '@kubernetes/client-node'

const [kubeconfig, path] = process.argv.slice(2)
if (!kubeconfig || !path) throw new Error('usage: node watch.js KUBECONFIG PATH')

const config = new KubeConfig()
config.loadFromFile(kubeconfig)
await new Watch(config).watch(
  path,
  {},
  (_: string, object: KubernetesObject) => console.log(object.metadata?.name),
  (error: unknown) => console.error('the watch has ended:', error),
)

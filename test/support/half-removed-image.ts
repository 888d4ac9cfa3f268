/** A script that leaves an RBD image as the loss of a node during `rbd remove` does. @param path "POOL/IMAGE" */
export function halfRemove(path: string): string {
  // Without an object map, the removal of a large image lasts long enough.
  return `rbd feature disable ${path} object-map || :
    rbd resize --no-progress --size 40G ${path}
    progress=$(mktemp)
    rbd remove ${path} 2> $progress &
    until [ -s $progress ]; do sleep 0.02; done
    kill -KILL $!
    rbd list $(dirname ${path}) | grep -x $(basename ${path}) && ! rbd info ${path}`;
}

import { putU16, putU32 } from "./native-numbers.ts";
import { Family, KernelSocket, SocketType } from "./sockets.ts";

const NETLINK_ROUTE = 0;

/**
 * A socket on which the kernel reports changes to the network, and takes requests.
 *
 * @param groups RTMGRP_… of rtnetlink(7)
 * @throws SystemCallError
 */
export function listenToGroups(groups: number, ...listeners: Parameters<KernelSocket["listen"]>): KernelSocket {
  const socket = new KernelSocket(Family.netlink, SocketType.raw, NETLINK_ROUTE);
  const address = Buffer.alloc(12);
  putU16(address, Family.netlink, 0);
  putU32(address, groups, 8);
  socket.bind(address);
  socket.listen(...listeners);
  return socket;
}

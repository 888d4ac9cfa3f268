import { constants, openSync } from "node:fs";
import koffi from "koffi";

/**
 * Makes one ioctl of linux/pr.h, in its own process because the call blocks. The arguments are the device, the request,
 * and its structure in hexadecimal. It prints the result: 0, the status of the disk, or minus errno.
 */

const [device, request, structure] = process.argv.slice(2);
const ioctl = koffi.load("libc.so.6").func("int ioctl(int descriptor, unsigned long request, void *argument)");
// Since Linux 6.5, these calls want a device that is open for writing.
const descriptor = openSync(device!, constants.O_RDWR | constants.O_NONBLOCK);
const result = ioctl(descriptor, Number(request), Buffer.from(structure!, "hex")) as number;
console.log(result < 0 ? -koffi.errno() : result);

import { createReadStream } from "node:fs";
import { createServer } from "node:http";
import { basename, join } from "node:path";

/** Serves the files of one directory over HTTP, and prints a line when it listens. Arguments: directory, port. */

const [directory, port] = process.argv.slice(2) as [string, string];
createServer((request, response) => {
  const file = createReadStream(join(directory, basename(decodeURIComponent(request.url!))));
  file.on("error", () => response.writeHead(404).end()).pipe(response);
}).listen(Number(port), () => process.stdout.write("listening\n"));

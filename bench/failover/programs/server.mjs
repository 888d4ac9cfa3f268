import { createServer } from "node:http";
import { hostname } from "node:os";

/**
 * The program of the role, the same for every contender: a small HTTP server that says who answers, and after how
 * many milliseconds of its life it listened.
 * PORT
 */
const [port = ""] = process.argv.slice(2);
let answer = "";

createServer((_, response) => response.end(answer)).listen(Number(port), "0.0.0.0", () => {
  answer = `${hostname()} ${process.pid} ${Math.floor(performance.now())}`;
});

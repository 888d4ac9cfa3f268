import { testDriver } from "./every-driver.ts";
import { createImage, nodesOf, reset } from "./rbd-rig.ts";

await createImage("data");
testDriver({ driver: "rbd", ...nodesOf("data"), reset });

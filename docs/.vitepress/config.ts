import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { defineConfig } from "vitepress";
import { anchorOf } from "./anchor.ts";
import { linksOf, sidebar } from "./sidebar.ts";

const read = (path: string): Buffer => readFileSync(new URL(`../../${path}`, import.meta.url));
const { version } = JSON.parse(read("package.json").toString()) as { readonly version: string };
const logo = `data:image/svg+xml;base64,${read("src/console/app/icon.svg").toString("base64")}`;
const parts = sidebar(fileURLToPath(new URL("..", import.meta.url)));
const contributing = parts.filter(({ text }) => text === "Contributing");

export default defineConfig({
  title: `Muster ${version}`,
  description: "Failover clustering and network load balancing for Linux",
  base: "/docs/",
  head: [["link", { rel: "icon", href: logo }]],
  metaChunk: true,
  // Pages enter the search index in a fixed order, which keeps the build reproducible.
  buildConcurrency: 1,
  // Messages have placeholders in braces, which must not become attributes.
  markdown: { anchor: { slugify: anchorOf }, attrs: { disable: true } },
  vite: { build: { chunkSizeWarningLimit: 2_000 } },
  // No functions here: the browser would need eval() for them, which the nodes forbid.
  themeConfig: {
    logo,
    nav: parts.map((part) => ({ text: part.text, link: linksOf([part])[0]! })),
    sidebar: {
      ...Object.fromEntries(linksOf(contributing).map((link) => [link, contributing])),
      "/": parts.filter((part) => !contributing.includes(part)),
    },
    outline: [2, 3],
    search: { provider: "local", options: {} },
  },
});

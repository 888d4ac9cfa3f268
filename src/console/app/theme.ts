import { computed, signal } from "@preact/signals";

/** Dark, light, or as the system is: kept in this browser. */

const KEY = "theme";
export const themes = ["system", "light", "dark"] as const;
export type Theme = (typeof themes)[number];

export const theme = signal<Theme>(themes.find((one) => one === localStorage.getItem(KEY)) ?? "system");

theme.subscribe((now) => {
  document.documentElement.dataset["theme"] = now;
  localStorage.setItem(KEY, now);
});

const query = matchMedia("(prefers-color-scheme: dark)");
const isSystemDark = signal(query.matches);
query.addEventListener("change", ({ matches }) => (isSystemDark.value = matches));

/** For what is drawn on a canvas. */
export const isDark = computed(() => (theme.value === "system" ? isSystemDark.value : theme.value === "dark"));

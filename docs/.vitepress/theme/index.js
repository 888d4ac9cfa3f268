import DefaultTheme from "vitepress/theme-without-fonts";
import { toRaw } from "vue";
import { searchOptions } from "./search.js";

export default {
  extends: DefaultTheme,
  enhanceApp({ siteData }) {
    // These options have functions, so they cannot be in config.ts.
    toRaw(siteData.value).themeConfig.search.options.miniSearch = { searchOptions };
  },
};

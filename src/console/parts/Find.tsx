import { Search } from "lucide-preact";
import { place, setQuery } from "../app/router.ts";

/** The filter of a page: `?find=web n3`. It is always to be seen, because a forgotten one looks like lost data. */
export function Find({ label, shown, all }: { readonly label: string; readonly shown: number; readonly all: number }) {
  const text = place.value.query["find"] ?? "";
  return (
    <div class="find">
      <Search aria-hidden="true" />
      <input
        type="search"
        aria-label={label}
        placeholder={label}
        value={text}
        onInput={(event) => setQuery({ find: event.currentTarget.value || undefined })}
      />
      <output>{text !== "" && `${shown} of ${all} shown`}</output>
    </div>
  );
}

/** Whether each word of the filter is somewhere in these texts. */
export function isFound(texts: readonly (string | null)[], find = place.value.query["find"] ?? ""): boolean {
  if (find === "") return true;
  const text = texts.join(" ").toLowerCase();
  return find
    .toLowerCase()
    .split(/\s+/)
    .every((word) => text.includes(word));
}

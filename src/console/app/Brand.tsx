import icon from "./icon.svg";

/** The product's mark and name. */
export function Brand() {
  return (
    <span class="brand">
      <img src={icon} alt="" width={28} height={28} />
      Muster
    </span>
  );
}

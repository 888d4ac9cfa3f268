import { CircleUser, LogOut, Monitor, Moon, ShieldCheck, Sun } from "lucide-preact";
import type { SessionView } from "../../model/logins/session.ts";
import { isSettingSecondFactor, logOut } from "../data/session.ts";
import { Menu } from "../parts/Menu.tsx";
import { theme } from "./theme.ts";

const THEMES = [
  ["system", "System theme", Monitor],
  ["light", "Light theme", Sun],
  ["dark", "Dark theme", Moon],
] as const;

export function UserMenu({ who: { user, access, isByCertificate, isByPassword } }: { readonly who: SessionView }) {
  const items = () => (
    <>
      <p class="quiet">
        {access} access{isByCertificate === true && ", by certificate"}
      </p>
      {THEMES.map(([name, label, Icon]) => (
        <button key={name} type="button" aria-pressed={theme.value === name} onClick={() => (theme.value = name)}>
          <Icon aria-hidden="true" /> {label}
        </button>
      ))}
      {isByPassword === true && (
        <button type="button" onClick={() => (isSettingSecondFactor.value = true)}>
          <ShieldCheck aria-hidden="true" /> Second factor
        </button>
      )}
      {isByCertificate !== true && (
        <button type="button" onClick={() => void logOut()}>
          <LogOut aria-hidden="true" /> Log out
        </button>
      )}
    </>
  );
  const name = user ?? "root";
  const button = (
    <>
      <CircleUser aria-hidden="true" /> <span class="minor">{name}</span>
    </>
  );
  return <Menu name={`User ${name}`} button={button} variant="plain" items={items} />;
}

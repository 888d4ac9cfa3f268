import RFB from "@novnc/novnc";
import { Keyboard, Maximize, Monitor } from "lucide-preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { consolePath } from "../../../model/vms/paths.ts";
import type { VmView } from "../../../model/vms/requests.ts";
import { Empty } from "../../parts/Empty.tsx";
import { Badge } from "../../parts/StateMark.tsx";

const RETRY_MS = 1_000;

/** The screen, keyboard and mouse of a VM. This module is loaded with the first screen, and noVNC with it. */
export function View({ vm: { name, state } }: { readonly vm: VmView }) {
  if (state !== "Offline" && state !== "Failed") return <Connected name={name} />;
  return (
    <Empty icon={Monitor} title="The machine is not running" next={{ name: "role start", subjects: [name] }}>
      Its screen appears here when it starts.
    </Empty>
  );
}

function Connected({ name }: { readonly name: string }) {
  const box = useRef<HTMLDivElement>(null);
  const first = useRef<HTMLButtonElement>(null);
  const [rfb, setRfb] = useState<RFB | null>(null);
  useEffect(() => {
    let close: () => void;
    let isOver = false;
    const connect = (): void => {
      const url = `${location.origin.replace(/^http/, "ws")}${consolePath(name, "vnc")}`;
      const next = Object.assign(new RFB(box.current!, url), { scaleViewport: true, background: "none" });
      close = () => next.disconnect();
      next.addEventListener("connect", () => setRfb(next));
      // A migration or a restart closes the connection. The API finds the VM again.
      next.addEventListener("disconnect", () => {
        if (isOver) return;
        setRfb(null);
        const timer = setTimeout(connect, RETRY_MS);
        close = () => clearTimeout(timer);
      });
    };
    // The guest gets every key, also Tab, so one combination has to lead out.
    const release = ({ ctrlKey, altKey, shiftKey }: KeyboardEvent): void => {
      if (ctrlKey && altKey && shiftKey) first.current?.focus();
    };
    box.current!.addEventListener("keydown", release, true);
    connect();
    return () => {
      isOver = true;
      close();
    };
  }, [name]);
  return (
    <>
      <div class="tools">
        <output>
          <Badge variant={rfb === null ? "busy" : "good"} word={rfb === null ? "Connecting" : "Connected"} />
        </output>
        <button ref={first} type="button" onClick={() => box.current?.querySelector("canvas")?.focus()}>
          <Keyboard aria-hidden="true" /> Type
        </button>
        <button type="button" disabled={rfb === null} onClick={() => rfb?.sendCtrlAltDel()}>
          Send Ctrl+Alt+Del
        </button>
        <button type="button" onClick={() => void box.current?.requestFullscreen()}>
          <Maximize aria-hidden="true" /> Full screen
        </button>
        <span class="quiet minor">Ctrl+Alt+Shift releases the keyboard.</span>
      </div>
      <div ref={box} class="screen" />
    </>
  );
}

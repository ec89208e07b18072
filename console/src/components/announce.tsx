// Announces a change once, as a toast and to screen readers.
import { useEffect, useState } from "react";
import style from "./announce.module.css";
import { Icon } from "./icon";

const ANNOUNCE_EVENT = "sojourn:announce";

export function announce(text: string) {
  window.dispatchEvent(new CustomEvent(ANNOUNCE_EVENT, { detail: text }));
}

export function Announcer() {
  const [text, setText] = useState("");
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const say = (announced: Event) => {
      clearTimeout(timer);
      setText((announced as CustomEvent<string>).detail);
      timer = setTimeout(() => setText(""), 6_000);
    };
    window.addEventListener(ANNOUNCE_EVENT, say);
    return () => {
      clearTimeout(timer);
      window.removeEventListener(ANNOUNCE_EVENT, say);
    };
  }, []);
  return (
    <div className={style.announcer} role="status">
      {text && (
        <p>
          <Icon name="check" />
          {text}
        </p>
      )}
    </div>
  );
}

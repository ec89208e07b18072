// Announces a change once, as a toast and to screen readers.
import { useEffect, useState } from "react";
import style from "./announce.module.css";
import { Icon } from "./icon";

const event = "sojourn:announce";

export function announce(text: string) {
  window.dispatchEvent(new CustomEvent(event, { detail: text }));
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
    window.addEventListener(event, say);
    return () => {
      clearTimeout(timer);
      window.removeEventListener(event, say);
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

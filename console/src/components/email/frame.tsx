// The HTML of an email in a window of a given width, scaled down if there is less room.
import { useEffect, useRef, useState } from "react";
import style from "./email.module.css";
import { showEmail } from "./inert";

interface EmailFrameProps {
  title: string;
  html: string;
  /** The least width at which the email is laid out, in pixels. */
  width: number;
  onRemoteImages?: (count: number) => void;
}

export function EmailFrame({ title, html, width, onRemoteImages }: EmailFrameProps) {
  const box = useRef<HTMLDivElement>(null);
  const [room, setRoom] = useState(0);
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => setRoom(entry?.contentRect.width ?? 0));
    if (box.current) observer.observe(box.current);
    return () => observer.disconnect();
  }, []);

  // A new object after each load, because a frame that reloads has a new document.
  const [loaded, setLoaded] = useState<{ frame: Window | null }>();
  useEffect(() => {
    if (!loaded?.frame) return;
    const remoteImages = showEmail(html, loaded.frame);
    onRemoteImages?.(remoteImages);
  }, [html, loaded, onRemoteImages]);

  const scale = room / width;
  const isScaled = scale > 0 && scale < 1;
  return (
    <div ref={box} className={style.frame}>
      <iframe
        title={title}
        style={isScaled ? { width, height: `${100 / scale}%`, transform: `scale(${scale})` } : undefined}
        // Same origin, so that the page can fill it. Never add allow-scripts.
        sandbox="allow-same-origin allow-popups allow-popups-to-escape-sandbox"
        srcDoc=""
        onLoad={({ currentTarget }) => setLoaded({ frame: currentTarget.contentWindow })}
      />
    </div>
  );
}

// A box that reaches to the bottom of the window, wherever on the page it starts.
import { type ReactNode, useLayoutEffect, useRef } from "react";

const MIN_DRAWING_HEIGHT_PX = 420;
const BOTTOM_MARGIN = 24;

interface FullHeightContainerProps {
  className?: string;
  /** The pixels that the content needs, even if the page must then scroll. */
  minHeight?: number;
  children: ReactNode;
}

export function FullHeightContainer({ className, minHeight, children }: FullHeightContainerProps) {
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const element = box.current;
    if (!element) return undefined;
    let frame = 0;
    const resize = () => {
      const above = Math.round(element.getBoundingClientRect().top + window.scrollY);
      element.style.height = `max(${MIN_DRAWING_HEIGHT_PX}px, 100dvh - ${above + BOTTOM_MARGIN}px)`;
    };
    resize();
    // Content above may load later. Resizing within the observer's callback would be reported as a loop.
    const observer = new ResizeObserver(() => {
      cancelAnimationFrame(frame);
      frame = requestAnimationFrame(resize);
    });
    observer.observe(document.body);
    return () => {
      observer.disconnect();
      cancelAnimationFrame(frame);
    };
  }, []);
  return (
    <div ref={box} className={className} style={{ minHeight }}>
      {children}
    </div>
  );
}

/**
 * Runs in the page. Lists the visible text that is rendered smaller than `minimum` pixels, after any scaling by an SVG
 * view box or a CSS transform such as a canvas's zoom.
 */
export function findSmallText(minimum: number): string[] {
  const scaleOf = (element: Element | null): number => {
    if (!element) return 1;
    const svg = element instanceof SVGGraphicsElement && element.getScreenCTM();
    if (svg) return Math.hypot(svg.c, svg.d);
    const { transform, scale, zoom } = getComputedStyle(element);
    const matrix = new DOMMatrix(transform);
    const [x = 1, y = x] = scale === "none" ? [] : scale.split(" ").map(Number);
    return Math.hypot(matrix.c, matrix.d) * y * Number(zoom) * scaleOf(element.parentElement);
  };
  const found = new Map<string, string>();
  const check = (element: Element, text: string, pseudo?: string) => {
    if (text.trim() === "" || !element.checkVisibility({ visibilityProperty: true, opacityProperty: true })) return;
    const style = getComputedStyle(element, pseudo);
    // Text for screen readers is clipped away.
    if (style.clipPath === "inset(50%)") return;
    const size = (parseFloat(style.fontSize) * scaleOf(element)).toFixed(1);
    if (Number(size) >= minimum) return;
    // One example of each kind is enough to find the rule.
    const kind = `${size} px in ${[element.localName, ...element.classList].join(".")}${pseudo ?? ""}`;
    if (!found.has(kind)) found.set(kind, `small text: ${kind}: ${text.trim().slice(0, 40)}`);
  };
  for (const element of document.body.querySelectorAll("*")) {
    const own = [...element.childNodes].map((node) => (node instanceof Text ? node.data : "")).join("");
    const isControl = element.matches("select, textarea, input:not([type=checkbox], [type=radio], [aria-hidden])");
    check(element, isControl ? element.localName : own);
    for (const pseudo of ["::before", "::after"]) {
      check(element, /^"(.+)"/.exec(getComputedStyle(element, pseudo).content)?.[1] ?? "", pseudo);
    }
  }
  return [...found.values()];
}

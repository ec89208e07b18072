// Fields whose code is not part of the builder's first download.
import { type ComponentProps, type ComponentType, createElement, useEffect, useState } from "react";
import type * as Forms from "./audience-fields";

let forms: typeof Forms | undefined;

export async function loadForms() {
  forms ??= await import("./audience-fields");
  return forms;
}

/** Renders nothing until the code has arrived. React.lazy would wait at least 300 ms, and move the form under the pointer. */
const onDemand =
  <Name extends keyof typeof Forms>(name: Name) =>
  (props: ComponentProps<(typeof Forms)[Name]>) => {
    const [loaded, setLoaded] = useState(forms);
    useEffect(() => {
      // Throwing in an update hands the error to the page's error boundary.
      loadForms().then(setLoaded, (error: unknown) =>
        setLoaded(() => {
          throw error;
        }),
      );
    }, []);
    return loaded && createElement(loaded[name] as ComponentType<object>, props);
  };

export const AddAudienceStep = onDemand("AddAudienceStep");
export const AudienceEntry = onDemand("AudienceEntry");
export const AudienceField = onDemand("AudienceField");
export const DateEntry = onDemand("DateEntry");
export const Rows = onDemand("Rows");

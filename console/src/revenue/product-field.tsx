// The choice of a product. Its suggestions need the code of reports, so it is loaded on demand.
import { type ComponentProps, Suspense, lazy } from "react";

const ProductInput = lazy(() => import("./product-input"));

export const ProductField = (props: ComponentProps<typeof ProductInput>) => (
  <Suspense>
    <ProductInput {...props} />
  </Suspense>
);

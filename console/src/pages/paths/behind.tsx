// Links from a number to the list of the customers that it counts.
import type { ReactNode } from "react";
import { type Condition, Link, type WorkspaceRoute } from "../../routing";
import type { ViewProps } from "./view";

/** The route that lists the customers of the current paths who also meet the conditions in `of`. */
export function customersRoute(
  place: ViewProps["place"],
  of: Condition | readonly (Condition | string)[],
): WorkspaceRoute {
  const more = (Array.isArray(of) ? of : [of]).map((one: Condition | string) =>
    typeof one === "string" ? one : JSON.stringify(one),
  );
  const only = [...new Set([...(place.only ?? []), ...more])];
  return { ...place, view: "customers", only, at: undefined, next: undefined, path: undefined, all: undefined };
}

interface CustomersLinkProps {
  place: ViewProps["place"];
  of: Parameters<typeof customersRoute>[1];
  children: ReactNode;
}

export const CustomersLink = ({ place, of, children }: CustomersLinkProps) => (
  <Link to={customersRoute(place, of)} className="plain-link" title="View customers">
    {children}
  </Link>
);

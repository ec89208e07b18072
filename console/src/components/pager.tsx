// Previous and Next for lists that the server returns one page at a time.
import { type ReactNode, useState } from "react";
import { formatNumber } from "../format/numbers";
import { Button } from "./button";
import style from "./table.module.css";

export interface PagerState {
  /** The page token to request. */
  token: string;
  /** Starts at 1. */
  page: number;
  forward: (token: string) => void;
  back: () => void;
  restart: () => void;
}

/** Remembers the tokens of the pages visited, and returns to the first page when `query` changes. */
export function usePager(query = ""): PagerState {
  const [state, setState] = useState({ query, tokens: [] as string[] });
  if (state.query !== query) setState({ query, tokens: [] });
  const tokens = state.query === query ? state.tokens : [];
  return {
    token: tokens.at(-1) ?? "",
    page: tokens.length + 1,
    forward: (token) => setState({ query, tokens: [...tokens, token] }),
    back: () => setState({ query, tokens: tokens.slice(0, -1) }),
    restart: () => setState({ query, tokens: [] }),
  };
}

interface PagerProps {
  pager: PagerState;
  /** The token of the next page; empty on the last one. */
  next: string;
  /** The rows shown are still those of an earlier request. */
  loading?: boolean;
  nextLabel?: string;
  /** Shown in place of the page number. */
  children?: ReactNode;
}

export function Pager({ pager, next, loading, nextLabel = "Next", children }: PagerProps) {
  const isOnlyPage = pager.page === 1 && next === "";
  if (isOnlyPage && !children) return null;
  return (
    <div className={style.pager}>
      <span>{children ?? `Page ${formatNumber(pager.page)}`}</span>
      {!isOnlyPage && (
        <>
          <Button small disabled={pager.page === 1} onClick={pager.back}>
            Previous
          </Button>
          <Button small disabled={next === "" || loading} onClick={() => pager.forward(next)}>
            {nextLabel}
          </Button>
        </>
      )}
    </div>
  );
}

import "./styles";
import { QueryClientProvider } from "@tanstack/react-query";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { App } from "./frame/app";
import { installPagePreloading } from "./frame/pages";
import { installHistoryGuard } from "./routing";
import { applyAppearance } from "./styles/theme";
import { installTrustedTypes } from "./trusted";
import { queryClient } from "./api";

installTrustedTypes();
installHistoryGuard();
installPagePreloading();
applyAppearance();
const root = document.getElementById("root");
if (root) {
  createRoot(root).render(
    <StrictMode>
      <QueryClientProvider client={queryClient}>
        <App />
      </QueryClientProvider>
    </StrictMode>,
  );
}

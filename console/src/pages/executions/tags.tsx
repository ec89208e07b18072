// A customer's tags.
import { useState } from "react";
import type { Identifier } from "../../routing";
import { Button, MutedText, Panel } from "../../components";
import { ChangeTagsDialog, TagChips, type TagOperation } from "../../components/tags";
import { changeCustomerTags, useCanChangeTags, useTagSuggestions } from "../../api/customers/tags";

interface TagsPanelProps {
  workspace: string;
  customer: Identifier;
  tags: readonly string[];
}

export function TagsPanel({ workspace, customer, tags }: TagsPanelProps) {
  const [dialog, setDialog] = useState<{ operation: TagOperation; initialTag?: string }>();
  const isAdding = dialog?.operation === "add";
  const suggestions = useTagSuggestions(workspace, isAdding);
  const mayChange = useCanChangeTags();
  const remove = (initialTag: string) => setDialog({ operation: "remove", initialTag });
  return (
    <Panel
      title="Tags"
      beside={
        mayChange && (
          <Button small look="quiet" onClick={() => setDialog({ operation: "add" })}>
            Add tag…
          </Button>
        )
      }
    >
      {tags.length > 0 ? (
        <TagChips tags={tags} remove={mayChange ? remove : undefined} />
      ) : (
        <MutedText>No tags.</MutedText>
      )}
      {dialog && (
        <ChangeTagsDialog
          {...dialog}
          whose={customer.value}
          suggestions={isAdding ? suggestions : tags}
          apply={(change) => changeCustomerTags(workspace, [customer], change)}
          close={() => setDialog(undefined)}
        />
      )}
    </Panel>
  );
}

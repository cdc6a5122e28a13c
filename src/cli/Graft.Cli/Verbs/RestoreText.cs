using System.Text;

namespace Graft.Cli;

/// <summary>The plan, the prompt and the JSON for the restore of one SQL database.</summary>
internal static class RestoreText
{
    internal const string OtherDatabase =
        "the target isn't the database that was archived, and may have another owner; --as chooses a new name";

    internal static string Describe(
        string target,
        string path,
        LocalDatabase source,
        IReadOnlyList<string> tables,
        long bytes,
        string? safety
    )
    {
        var text = new StringBuilder();
        text.Append(
            tables.Count == 0
                ? $"plan: restore into {target}, which has no tables\n"
                : $"plan: replace ALL data in {target}\n  now    "
                    + $"{Words.Count(tables.Count, "table")}, {Words.Bytes(bytes)}: {Abbreviate(tables)}\n"
        );
        text.Append(
            $"  {(tables.Count == 0 ? "data " : "after")}  {source.Summary}: "
                + $"{Abbreviate([.. source.Tables.Select(static table => table.Name)])}\n         from {path}\n"
        );
        text.Append(
            tables.Count == 0 ? ""
            : safety is null ? "  no safety copy will be made\n"
            : $"  the current data will be saved to {safety} first\n"
        );
        return text.ToString();
    }

    private static string Abbreviate(IReadOnlyList<string> names) =>
        names.Count switch
        {
            0 => "none",
            <= 3 => string.Join(", ", names),
            _ => $"{string.Join(", ", names.Take(3))} ...",
        };

    /// <summary>Returns the error for an unconfirmed restore, or null if it needs no confirmation.</summary>
    internal static Failure? Confirmation(IReadOnlyList<string> tables, string? mismatch) =>
        tables.Count == 0 && mismatch is null
            ? null
            : new Failure(FailureCode.Refused, "replacing all data requires confirmation")
            {
                Facts = [mismatch ?? $"the cluster has {Words.Count(tables.Count, "table")}: {Abbreviate(tables)}"],
            };

    internal static string Json(
        string kind,
        string? database,
        string path,
        LocalDatabase source,
        IReadOnlyList<string>? tables,
        string? safety,
        RestoreReport report,
        RestoreSpace? space,
        ulong? index,
        string? warning = null
    ) => JsonText.OfKind(kind, json =>
        {
            if (database is not null)
            {
                json.WriteString("database", database);
            }

            json.WriteString("file", path);
            json.WriteNumber("bytes", source.Bytes);
            json.WriteNumber("tables", source.Tables.Count);
            json.WriteNumber("rows", source.Rows);
            json.WriteStartArray("brokenKeys");
            foreach (string broken in source.BrokenKeys)
            {
                json.WriteStringValue(broken);
            }

            json.WriteEndArray();
            if (source.Warnings.Count > 0)
            {
                json.WriteStartArray("schemaWarnings");
                source.Warnings.ToList().ForEach(json.WriteStringValue);
                json.WriteEndArray();
            }

            if (tables is null)
            {
                json.WriteNull("replacedTables");
            }
            else
            {
                json.WriteNumber("replacedTables", tables.Count);
            }

            json.WriteString("safetyCopy", safety);
            if (index is { } at)
            {
                json.WriteNumber("index", at);
            }

            if (warning is not null)
            {
                json.WriteString("warning", warning);
            }

            report.Write(json);
            space?.Write(json);
        });
}

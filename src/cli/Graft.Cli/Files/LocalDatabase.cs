using System.Text.Json;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>A local database file that has been read and verified in full.</summary>
/// <param name="Path">The file's path.</param>
/// <param name="Bytes">The file's size.</param>
/// <param name="Tables">The tables in the database.</param>
internal sealed record LocalDatabase(string Path, long Bytes, IReadOnlyList<DatabaseTable> Tables)
{
    private const string UnknownCollationAdvice =
        "to find out, run PRAGMA integrity_check with the database's extensions loaded; nodes report replaced "
        + "collations once the cluster's upgrade is final";

    /// <summary>Descriptions of foreign key violations. Only checked if the database is to be loaded.</summary>
    internal IReadOnlyList<string> BrokenKeys { get; init; } = [];

    /// <summary>What the schema needs beyond Graft's built-in names. Set only before a load.</summary>
    internal IReadOnlyList<SchemaNeed> Needs { get; init; } = [];

    /// <summary>Why the file fails the check here, if an extension of the cluster may change that.</summary>
    internal string? Refusal { get; init; }

    /// <summary>The objects that won't work after a load, and the indexes that were rebuilt.</summary>
    internal IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>Why this SQLite can't check an application's database, or null if the file was checked.</summary>
    internal string? WhyUnchecked { get; init; }

    /// <summary>Why the check couldn't decide whether the file is intact, and what to do; otherwise empty.</summary>
    internal IReadOnlyList<string> WhyUnverified { get; private init; } = [];

    /// <summary>Whether the order of indexes is unverified, usually for lack of an extension's collation.</summary>
    internal bool IsOrderUnchecked { get; private init; }

    /// <inheritdoc cref="CheckResult.Skipped"/>
    internal IReadOnlyList<(string Table, string Error)> Skipped { get; private init; } = [];

    /// <summary>A fault in an index that is either corruption or the result of a missing collation.</summary>
    internal string? UndecidedFault { get; private init; }

    /// <summary>Replaces the default <see cref="Summary"/>.</summary>
    internal string? Description { get; init; }

    internal long Rows => Tables.Sum(static table => table.Rows);

    /// <summary>A summary such as "2 tables, 1,640,012 rows, 112 MB".</summary>
    internal string Summary =>
        Description
        ?? $"{Words.Count(Tables.Count, "table")}, {Words.Count(Rows, "row")}, {Words.Bytes(Bytes)}"
            + (IsOrderUnchecked ? " (index order not checked)" : "")
            + (Skipped.Count > 0 ? $" ({Words.Count(Skipped.Count, "table")} not checked)" : "");

    /// <summary>Adds the number of rows to a JSON object, and what the check had to omit.</summary>
    internal void WriteSummary(Utf8JsonWriter json)
    {
        json.WriteNumber("rows", Rows);
        if (IsOrderUnchecked)
        {
            json.WriteBoolean("indexOrderUnchecked", true);
        }

        if (Skipped.Count > 0)
        {
            json.WriteNumber("tablesUnchecked", Skipped.Count);
        }
    }

    /// <summary>Reports an undecided check in a command that doesn't fail because of it.</summary>
    internal void WarnIfUnverified(Invocation run, string subject)
    {
        if (WhyUnverified.Count > 0)
        {
            run.Warn($"warning: {subject} isn't verified: {string.Join("; ", WhyUnverified)}");
        }
    }

    /// <summary>Reads and verifies a whole database file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="library">See <see cref="Invocation.SqliteLibrary"/>.</param>
    /// <exception cref="FailureException">
    /// The file is corrupt, is not a database, or would be rejected by the cluster.
    /// </exception>
    /// <param name="isToBeLoaded">
    /// Whether the file will replace a cluster's data. If so, the nodes' checks of the content run here too, under the
    /// newest SQL rule set, and fail with the same messages.
    /// </param>
    /// <param name="extensions">The extensions to check the file with; null if the command uses none.</param>
    /// <param name="lacksCollation">
    /// Whether a missing extension replaces a collation; null if that is unknown. Doesn't apply to a load.
    /// </param>
    internal static LocalDatabase Check(
        string path,
        string? library,
        bool isToBeLoaded = false,
        ExtensionSet? extensions = null,
        bool? lacksCollation = false
    )
    {
        try
        {
            using DatabaseFile file = DatabaseFile.Open(path, library);
            file.Use(extensions ?? ExtensionSet.None);
            string? undecided = null;
            CheckResult? result = isToBeLoaded ? null : file.Check(lacksCollation, out undecided);
            if (result?.Fault is { } fault)
            {
                throw lacksCollation is null && IndexRepair.IsOfIndex(fault)
                    ? Undecided($"the database '{path}'", fault, extensions)
                    : new FailureException(
                        new Failure(FailureCode.Refused, $"the database '{path}' is corrupt") { Facts = [fault] }
                    );
            }

            extensions ??= ExtensionSet.None;
            List<SchemaNeed> needs = isToBeLoaded ? file.FindNeeds() : [];
            string? refusal = isToBeLoaded ? file.FindRefusal() : null;
            if (
                refusal is not null
                && (
                    needs.TrueForAll(need => need.IsMetBy(extensions))
                    || needs.Exists(static need => need is { PreventsLoad: true, Kind: SchemaNeed.Collation })
                )
            )
            {
                throw Refuse(refusal, needs.Where(need => !need.IsMetBy(extensions)));
            }

            return new LocalDatabase(path, new FileInfo(path).Length, file.CountRows())
            {
                BrokenKeys = isToBeLoaded ? file.FindBrokenKeys() : [],
                Needs = needs,
                Refusal = refusal,
                IsOrderUnchecked = result?.WhyIncomplete is not null || (lacksCollation ?? undecided is not null),
                WhyUnverified =
                    result?.WhyIncomplete is { } reason ? [reason, "fix that error, and repeat the command"]
                    : lacksCollation is null && undecided is not null
                        ?
                        [
                            $"a NOCASE or RTRIM index is either damaged or sorted by an extension: {undecided}",
                            UnknownCollationAdvice,
                        ]
                    : [],
                Skipped = result?.Skipped ?? [],
                UndecidedFault = undecided,
            };
        }
        catch (DatabaseFileException unreadable)
        {
            throw Unreadable(path, unreadable);
        }
    }

    /// <summary>Returns the error for a fault that a missing extension's collation may have caused.</summary>
    /// <remarks>The error names <c>--extension</c> only if the check has used the extensions of that flag.</remarks>
    internal static FailureException Undecided(string subject, string fault, ExtensionSet? extensions) =>
        new(
            extensions is null
                ? new Failure(FailureCode.Refused, $"{subject} is corrupt, or an extension replaces a collation")
                {
                    Facts = [fault, UnknownCollationAdvice],
                }
                : new Failure(FailureCode.Refused, $"{subject} is corrupt, or checking it needs --extension")
                {
                    Facts = [fault],
                    Hints = extensions.Missing.Count > 0 ? [$"add {ExtensionList.FlagsOf(extensions.Missing)}"] : [],
                }
        );

    /// <summary>Copies the last committed state of an application's database, and checks the copy.</summary>
    /// <exception cref="FailureException">The file is corrupt or is not a database.</exception>
    internal static LocalDatabase CopyExternal(string path, string copy, string? library)
    {
        try
        {
            ExternalFile.Copy(path, copy, library);
        }
        catch (Exception failed) when (ScratchSpaceFailure.IsFull(failed))
        {
            throw new FailureException(ScratchSpaceFailure.Full);
        }
        catch (Exception failed) when (failed is DatabaseFileException or IOException or UnauthorizedAccessException)
        {
            throw Unreadable(path, failed);
        }

        return CheckExternal(copy, library, path);
    }

    /// <summary>Checks a copy of an application's database, whose schema this SQLite may not understand.</summary>
    /// <param name="path">The file.</param>
    /// <param name="library">See <see cref="Invocation.SqliteLibrary"/>.</param>
    /// <param name="name">The name of the database in errors.</param>
    /// <param name="onCorrupt">If set, corruption is no error, and the name is passed here instead.</param>
    /// <exception cref="FailureException">The file is corrupt or is not a database.</exception>
    internal static LocalDatabase CheckExternal(
        string path,
        string? library,
        string name,
        Action<string>? onCorrupt = null
    )
    {
        long bytes = new FileInfo(path).Length;
        string? whyUnchecked;
        try
        {
            if (ExternalFile.FindFault(path, library, out whyUnchecked) is { } fault)
            {
                if (onCorrupt is null)
                {
                    throw new FailureException(
                        new Failure(FailureCode.Refused, $"the database '{name}' is corrupt") { Facts = [fault] }
                    );
                }

                onCorrupt(name);
                return new LocalDatabase(path, bytes, []) { Description = Words.Bytes(bytes) };
            }
        }
        catch (DatabaseFileException unreadable)
        {
            throw Unreadable(name, unreadable);
        }

        try
        {
            using DatabaseFile file = DatabaseFile.Open(path, library);
            return new LocalDatabase(path, bytes, file.CountRows()) { WhyUnchecked = whyUnchecked };
        }
        catch (DatabaseFileException)
        {
            // Counting rows may need the application's own extensions.
            return new LocalDatabase(path, bytes, []) { WhyUnchecked = whyUnchecked, Description = Words.Bytes(bytes) };
        }
    }

    /// <summary>Completes and prints the <see cref="Warnings"/> before a load.</summary>
    /// <exception cref="FailureException">The cluster would refuse the file.</exception>
    internal async Task<LocalDatabase> WarnAsync(
        Invocation run,
        Connection connection,
        bool asksCluster,
        CancellationToken cancellation
    ) => Warn(run, await ClusterExtensions.FindUnmetAsync(run, connection, asksCluster ? Needs : [], cancellation), []);

    /// <summary>Like <see cref="WarnAsync"/>, for extensions that the cluster hasn't enabled yet.</summary>
    internal LocalDatabase Warn(Invocation run, ExtensionSet planned, bool isDryRun)
    {
        SchemaNeed[] others = [.. Needs.Where(need => !need.IsMetBy(planned))];
        if (planned.Problem is null)
        {
            return Warn(run, others, []);
        }

        // After a real load, the cluster reports which of these are missing.
        string flags = ExtensionList.FlagsOf(planned.Missing);
        IEnumerable<string> unknown = others.Select(need =>
            $"the {need.Type} {need.Owner} needs the {need.Kind} {need.Name}, which can't be checked without {flags}"
        );
        return Warn(run, [], isDryRun ? unknown : []);
    }

    /// <summary>Returns why a database that doesn't meet some needs would refuse the file; otherwise null.</summary>
    internal Failure? FindFailure(SchemaNeed[] unmet)
    {
        string? refusal = unmet.Length == Needs.Count ? Refusal : null;
        return refusal is not null || Array.Exists(unmet, static need => need.PreventsLoad)
            ? Refuse(refusal, unmet).Failure
            : null;
    }

    private LocalDatabase Warn(Invocation run, SchemaNeed[] unmet, IEnumerable<string> unknown)
    {
        if (FindFailure(unmet) is { } failure)
        {
            string hint = $"graft configuration set extensions=NAME@VERSION{run.Seeds.CommandSuffix}";
            bool needsExtension = Array.Exists(unmet, static need => need.Kind != SchemaNeed.Collation);
            throw new FailureException(failure with { Hints = needsExtension ? [hint] : [] });
        }

        if (Refusal is not null)
        {
            run.Inform("this command hasn't loaded the file's extensions, so the cluster completes the check");
        }

        string[] warnings = [.. unmet.Select(static need => need.Warning), .. unknown, .. Warnings];
        Array.ForEach(warnings, line => run.Warn($"warning: {line}"));
        return this with { Warnings = warnings };
    }

    private static FailureException Refuse(string? reason, IEnumerable<SchemaNeed> unmet)
    {
        Failure failure = DatabaseUpload.Refused(
            "the database",
            reason ?? "enable the extensions that it needs, or drop these objects"
        );
        return new(failure with { Facts = [.. failure.Facts, .. unmet.Select(static need => need.Warning)] });
    }

    private static FailureException Unreadable(string path, Exception cause) =>
        new(new Failure(FailureCode.Refused, $"can't read '{path}' as a SQLite database") { Facts = [cause.Message] });
}

using System.CommandLine;
using System.Text.Json;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft database</c>.</summary>
internal static class DatabaseVerb
{
    internal static GraftVerb Build(VerbBuilder verbs) =>
        new("database", "Create, list and drop databases", VerbGroup.Administration)
        {
            Subcommands = { Create(verbs), List(verbs), Drop(verbs) },
            Remarks =
            [
                "Each database has its own tables, accounts, settings and write lock. Other",
                "commands select one with --database NAME. See graft help databases.",
            ],
        };

    private static GraftVerb Create(VerbBuilder verbs)
    {
        var name = new Argument<string>("name") { Description = "The database's name, which is case-insensitive" };
        var size = new Option<string?>("--max-size")
        {
            Description =
                "Reject writes that would grow the database beyond this size, or off for no limit (default: the "
                + "setting default-max-size)",
            HelpName = "size",
        };
        var from = new Option<string?>("--from")
        {
            Description = "Copy this database's rows, schema and settings, including its size limit if it has one",
            HelpName = "database",
        };
        var verb = new GraftVerb("create", "Create an empty database, or a copy of another")
        {
            Arguments = { name },
            Options = { from, size },
            Examples =
            [
                "graft database create shop",
                "graft database create blog --max-size 5GiB",
                "graft database create acme --from template",
            ],
        };
        return verbs.With(verb, async (run, cancellation) =>
        {
            long? maxBytes =
                run.Typed.GetValue(size) is not { } text ? null
                : text == SettingSyntax.Off ? 0
                : ByteSizes.Parse(text) is > 0 and var bytes ? bytes
                : throw Failure.Usage($"--max-size: expected a size such as 500MiB or 5GiB, found '{text}'");
            string target = Checked(run.Typed.GetValue(name)!);
            string? source = run.Typed.GetValue(from) is { } other ? DatabaseNames.Normalize(Checked(other)) : null;
            if (source is null && maxBytes is > 0 and < DatabaseLifecycle.SizeLimitMin)
            {
                throw Failure.Usage(
                    $"--max-size must be at least {ByteSizes.Format(DatabaseLifecycle.SizeLimitMin)}, "
                        + "or the database has no space for data"
                );
            }

            if (source is not null)
            {
                // The node's status 404 for a missing source would look like that of a missing route.
                await DatabaseCalls.FindAsync(run, source, id: null, cancellation);
            }

            DatabaseInfo created = await DatabaseCalls.CreateAsync(run, target, maxBytes, cancellation, source: source);
            return await ReportAsync(run, "DatabaseCreated", "created", created);
        });
    }

    private static GraftVerb List(VerbBuilder verbs) =>
        verbs.With(
            new GraftVerb("list", "List the databases and their sizes") { Examples = ["graft database list"] },
            ListAsync
        );

    private static GraftVerb Drop(VerbBuilder verbs)
    {
        var name = new Argument<string?>("name")
        {
            Description = "The database's name",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var id = new GroupOption("--database-id", "Drop the database with this ID, as shown by graft database list");
        var yes = new Option<bool>("--yes", "-y") { Description = "Skip the confirmation prompt" };
        var force = new Option<bool>("--force")
        {
            Description = "Drop the database even if it has halted, or if its last writes can't be archived",
        };
        var verb = new GraftVerb("drop", "Delete a database with its accounts and settings")
        {
            Arguments = { name },
            Options = { id, yes, force },
            Examples = ["graft database drop shop"],
            Remarks =
            [
                "If the cluster has an archive, graft restore --database NAME can restore the",
                "database until its history expires. graft archive erase deletes that history.",
            ],
        };
        return verbs.With(verb, async (run, cancellation) =>
        {
            DatabaseInfo found = await FindAsync(run, run.Typed.GetValue(name), id.Read(run), cancellation);
            string label = LabelOf(found);
            if (!run.Typed.GetValue(yes))
            {
                await ConfirmationPrompt.ConfirmWithWordAsync(
                    run,
                    $"This deletes database {label} ({Words.Bytes(found.UsedBytes)}) and its accounts. "
                        + $"Type {label} to confirm",
                    label,
                    new Failure(FailureCode.Refused, $"dropping database {label} was not confirmed")
                    {
                        Facts = ["to confirm without a prompt, add --yes"],
                        Outcome = Outcome.NotApplied,
                    },
                    cancellation
                );
            }

            await DatabaseCalls.DropAsync(run, found.Id, run.Typed.GetValue(force), cancellation);
            return await ReportAsync(run, "DatabaseDropped", "dropped", found);
        });
    }

    private static async Task<DatabaseInfo> FindAsync(
        Invocation run,
        string? name,
        GroupId? id,
        CancellationToken cancellation
    )
    {
        if (name is null == id is null)
        {
            throw Failure.Usage("specify either a name or --database-id", "graft database drop NAME");
        }

        bool isDefault = name is null ? id == GraftNode.DefaultGroup : GroupNames.IsDefault(Checked(name));
        return isDefault
            ? throw new FailureException(new Failure(FailureCode.Refused, "the default database can't be dropped"))
            : await DatabaseCalls.FindAsync(run, name, id, cancellation);
    }

    private static async Task<int> ListAsync(Invocation run, CancellationToken cancellation)
    {
        IReadOnlyList<DatabaseInfo> all = await DatabaseCalls.ListAsync(run, cancellation);
        if (run.IsJson)
        {
            await run.Terminal.PrintAsync(JsonText.OfKind("DatabaseList", json => Write(json, all)));
            return 0;
        }

        await run.Terminal.PrintAsync(run.Shape.Of(["name", "state", "size", "limit", "id"], all.Select(Row)));
        long limits = long.CreateSaturating(all.Sum(static each => (double)each.MaxBytes));
        string sum = limits % (1 << 20) == 0 ? ByteSizes.Format(limits) : Words.Bytes(limits);
        run.Inform(
            $"total size {Words.Bytes(all.Sum(static each => each.UsedBytes))}, "
                + $"{Words.Bytes(all.Sum(static each => each.FileBytes))} on disk"
                + (limits > 0 ? $"; the limits add up to {sum}" : "")
        );
        return 0;
    }

    private static IReadOnlyList<string> Row(DatabaseInfo database) =>
        [
            database.Name,
            StateOf(database),
            Words.Bytes(database.UsedBytes),
            database.MaxBytes > 0 ? ByteSizes.Format(database.MaxBytes) : "none",
            database.Id.ToString(),
        ];

    private static void Write(Utf8JsonWriter json, IReadOnlyList<DatabaseInfo> all)
    {
        json.WriteStartArray("databases");
        foreach (DatabaseInfo database in all)
        {
            json.WriteStartObject();
            WriteIdentity(json, database);
            json.WriteString("state", StateOf(database));
            json.WriteNumber("bytes", database.UsedBytes);
            json.WriteNumber("diskBytes", database.FileBytes);
            if (database.MaxBytes > 0)
            {
                json.WriteNumber("maxBytes", database.MaxBytes);
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void WriteIdentity(Utf8JsonWriter json, DatabaseInfo database)
    {
        json.WriteString("name", database.Name);
        json.WriteString("id", database.Id.ToString());
    }

    private static async Task<int> ReportAsync(Invocation run, string kind, string action, DatabaseInfo database)
    {
        await run.Terminal.PrintAsync(
            run.IsJson
                ? JsonText.OfKind(kind, json => WriteIdentity(json, database))
                : $"{action} database {LabelOf(database)}\n"
        );
        return 0;
    }

    private static string Checked(string name) =>
        DatabaseNames.FindProblem(name) is { } problem ? throw Failure.Usage(problem) : name;

    private static string StateOf(DatabaseInfo database) =>
        database.IsCopying ? "copying" : database.Phase.ToString().ToLowerInvariant();

    // A database whose creation was lost in a recovery has no name.
    private static string LabelOf(DatabaseInfo database) =>
        database.Name.Length > 0 ? database.Name : database.Id.ToString();
}

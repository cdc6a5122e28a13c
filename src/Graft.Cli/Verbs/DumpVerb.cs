using System.CommandLine;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft dump</c>.</summary>
internal static class DumpVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var tables = new Argument<string[]>("table")
        {
            Description = "Print only these tables (default: all)",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var stale = new Option<bool>("--stale-ok") { Description = "Copy what one node has, even without a majority" };
        var verb = new GraftVerb("dump", "Print the database as SQL", VerbGroup.Safety)
        {
            Arguments = { tables },
            Options = { stale },
            Examples = ["graft dump > orders.sql", "graft dump users | sqlite3 users.db"],
            Remarks =
            [
                "All data of one moment, as SQL that sqlite3, graft restore and graft import can",
                "read. The command needs space for a copy in this machine's directory for",
                "temporary files.",
            ],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            using var scratch = new ScratchDirectory();
            string copy = scratch.PathOf("dump.db");
            await Backup.FetchAsync(run, connection, copy, replaces: false, run.Typed.GetValue(stale), cancellation);
            using DatabaseFile file = DatabaseFile.Open(copy, run.SqliteLibrary);
            try
            {
                foreach (string omitted in file.Dump(run.Terminal.Data, run.Typed.GetValue(tables) ?? []))
                {
                    run.Inform($"left out: {omitted}");
                }
            }
            catch (ArgumentException unknown)
            {
                throw new FailureException(new Failure(FailureCode.Refused, ExceptionText.Of(unknown)));
            }

            return 0;
        });
    }
}

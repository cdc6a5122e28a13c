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
        var stale = new Option<bool>("--stale-ok")
        {
            Description = "Read one node's local data, which may be stale; works without a quorum",
        };
        var verb = new GraftVerb("dump", "Print the database as SQL", VerbGroup.Safety)
        {
            Arguments = { tables },
            Options = { stale, EncryptionFlags.Encrypt, EncryptionFlags.NoEncrypt, EncryptionFlags.Key },
            Examples = ["graft dump > orders.sql", "graft dump users | sqlite3 users.db"],
            Remarks =
            [
                "The command prints a consistent snapshot of the database as SQL that sqlite3,",
                "graft restore and graft import can read. This machine's temporary directory must",
                "have enough disk space for a copy of the database. If the cluster has other",
                "databases or files, select a database or tables. Otherwise, the command prints",
                "the default database and exits with code 11.",
                "If a key is configured, a dump into a file is encrypted, and a dump into a pipe",
                "requires --encrypt or --no-encrypt.",
            ],
        };
        return verbs.With(verb, async (run, cancellation) =>
        {
            Action<SavedDatabase, Action<TextWriter>> print = BackupOutput.ForText(run);
            using var scratch = new ScratchDirectory();
            CommandTarget target = await TargetResolver.ForReadAsync(run, cancellation);
            Invocation typed = run;
            run = target.Run;
            await using var connection = new Connection(run);
            string copy = scratch.PathOf("dump.db");
            Backup backup = await Backup.FetchAsync(
                run,
                connection,
                copy,
                replaces: false,
                run.Typed.GetValue(stale),
                cancellation,
                target.File,
                isDraft: true
            );
            backup.Database.WarnIfUnverified(run, "the data");
            try
            {
                using DatabaseFile file = DatabaseFile.Open(copy, run.SqliteLibrary);
                print(backup.Origin, output =>
                {
                    foreach (string omitted in file.Dump(output, run.Typed.GetValue(tables) ?? []))
                    {
                        run.Warn($"skipped: {omitted}");
                    }
                });
            }
            catch (DatabaseFileException exception)
            {
                throw new FailureException(
                    new Failure(FailureCode.Refused, "can't dump the database as SQL")
                    {
                        Facts = [exception.Message],
                        Hints = ["graft backup FILE"],
                    }
                );
            }
            catch (ArgumentException exception)
            {
                throw new FailureException(new Failure(FailureCode.Refused, ExceptionText.Of(exception)));
            }

            if (run.Typed.GetValue(tables) is null or [])
            {
                await BackupCoverage.CheckAsync(typed, backup, "the dump", cancellation);
            }

            return 0;
        });
    }
}

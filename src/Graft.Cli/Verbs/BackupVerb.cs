using System.CommandLine;
using System.Globalization;

namespace Graft.Cli;

/// <summary><c>graft backup</c>.</summary>
internal static class BackupVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var path = new Argument<string>("file") { Description = "The file to write" };
        var force = new Option<bool>("--force") { Description = "Replace an existing file" };
        var stale = new Option<bool>("--stale-ok") { Description = "Copy what one node has, even without a majority" };
        var database = new Option<string?>("--database")
        {
            Description = "Which database, if the program of graft run has several",
            HelpName = "name",
        };
        var verb = new GraftVerb("backup", "Copy the database into a file", VerbGroup.Safety)
        {
            Arguments = { path },
            Options = { force, stale, database },
            Examples = ["graft backup orders.db", "graft backup /backups/orders-$(date +%F).db -q || alert"],
            Remarks =
            [
                "The file is an ordinary SQLite database with all data of one moment. Writes go",
                "on meanwhile. The file gets its name only when it's complete and has been",
                "checked.",
            ],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            long began = run.Terminal.Time.GetTimestamp();
            Backup made = await Backup.FetchAsync(
                run,
                connection,
                run.Typed.GetValue(path)!,
                run.Typed.GetValue(force),
                run.Typed.GetValue(stale),
                cancellation,
                run.Typed.GetValue(database)
            );
            await run.Terminal.Out.WriteAsync(run.IsJson ? JsonText.OfKind("Backup", json =>
                    {
                        json.WriteString("file", made.Database.Path);
                        json.WriteNumber("bytes", made.Database.Bytes);
                        json.WriteString("sha256", made.Hash);
                        json.WriteNumber("index", made.Index);
                        json.WriteString("node", made.Node.ToString());
                        json.WriteNumber("tables", made.Database.Tables.Count);
                        json.WriteNumber("rows", made.Database.Rows);
                    }) : Describe(run, made, run.Terminal.Time.GetElapsedTime(began)));
            return 0;
        });
    }

    private static string Describe(Invocation run, Backup made, TimeSpan elapsed) =>
        run.IsQuiet
            ? ""
            : string.Create(
                CultureInfo.InvariantCulture,
                $"{made.Database.Path}  {made.Database.Summary}\ncopied from {made.Node} in {elapsed.TotalSeconds:0.0} s, with all writes up to index {Words.Number(made.Index)}\nchecked, without an error; sha256:\n{made.Hash}\n"
            );
}

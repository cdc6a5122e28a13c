namespace Graft.Sqlite.Tests;

/// <summary>A database in which a write has been undone.</summary>
internal sealed record UndoneWrite(UndoFiles Files, UndoPlan Plan) : IDisposable
{
    public void Dispose() => Files.Dispose();

    internal static UndoneWrite Of(string schema, string write, string later, string meanwhile = "")
    {
        const string Triggers =
            "SELECT sql FROM sqlite_master WHERE type='trigger' AND tbl_name<>'gone' ORDER BY tbl_name, rowid";
        var files = new UndoFiles();
        files.Live.Execute(schema);
        files.Mistake(() => files.Live.Execute(write));
        files.Live.Execute($"SELECT 1; {later}");
        UndoPlan plan = files.Plan();
        files.Live.Execute($"SELECT 1; {meanwhile}");
        List<string[]> triggers = files.Query(Triggers);
        Assert.Null(files.TryWrite(files.Script));
        Assert.Equal(triggers, files.Query(Triggers));
        files.RecordOutcome(plan);
        return new UndoneWrite(files, plan);
    }

    internal string Read(string table, bool isQuoted = false) =>
        string.Join(
            ' ',
            Files
                .Query($"SELECT * FROM {TableShape.Quoted(table)} ORDER BY 1", isQuoted)
                .Select(static row => string.Join('|', row))
        );

    internal UndoTablePlan Table(string name) => Assert.Single(Plan.Tables, table => table.Name == name);

    internal string[] Reasons(string table) => [.. Table(table).Skipped.Select(static s => $"{s.Row}: {s.Reason}")];

    internal (long Inserted, long Updated, long Left) Counts(string table) =>
        (Table(table).Inserted, Table(table).Updated, Table(table).Skipped.Count);
}

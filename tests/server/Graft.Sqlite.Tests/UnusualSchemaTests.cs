namespace Graft.Sqlite.Tests;

/// <summary>Graft's own SQL works on schemas that hide a pragma function or contain an unreadable table.</summary>
public sealed class UnusualSchemaTests
{
    private const string Tables =
        "CREATE TABLE p(id INTEGER PRIMARY KEY AUTOINCREMENT, a UNIQUE); CREATE TABLE c(p REFERENCES p);"
        + "INSERT INTO p VALUES (1, 'x'); INSERT INTO c VALUES (1);";

    private const string Hiding =
        "CREATE TABLE pragma_table_xinfo(a); CREATE VIEW PRAGMA_Index_List AS SELECT 1;"
        + "CREATE TABLE pragma_foreign_key_list(a); CREATE TABLE pragma_table_info(a);";

    private const string UnknownFunction = "CREATE VIRTUAL TABLE f USING fts4(a, compress=zip, uncompress=unzip);";

    [Theory]
    [InlineData(Hiding)]
    [InlineData(UnknownFunction)]
    public async Task A_backup_is_verified_dumped_and_loaded(string schema)
    {
        await using TestDatabase source = await OpenAsync(3);
        Assert.Null((await source.ExecuteAsync(Tables + schema)).FirstFailure);
        byte[] backup = await BackupAsync(source);
        string path = Path.Combine(source.Directory, "backup");
        await File.WriteAllBytesAsync(path, backup, TestContext.Current.CancellationToken);
        await using TestDatabase target = await OpenAsync(4);

        using var file = DatabaseFile.Open(path);
        SqlAnswer loaded = await SnapshotTests.LoadAsync(target, backup);

        Assert.Null(file.FindFault());
        Assert.Null(file.FindRefusal());
        Assert.Empty(file.FindBrokenKeys());
        Assert.Contains(new DatabaseTable("p", 1), file.CountRows());
        Assert.Empty(file.Dump(TextWriter.Null, []));
        Assert.Null(loaded.Refusal);
        Assert.Equal("1", await target.RowsAsync("SELECT count(*) FROM c"));
        Assert.NotEmpty(await source.ImageAsync());
        Assert.NotEqual(UInt128.Zero, await source.DigestAsync());
    }

    [Theory]
    [InlineData(Hiding)]
    [InlineData(UnknownFunction)]
    public async Task Rule_set_3_still_rejects_the_load(string schema)
    {
        await using TestDatabase database = await OpenAsync(3);
        await database.ExecuteAsync(Tables + schema);

        SqlAnswer loaded = await SnapshotTests.LoadAsync(database, await BackupAsync(database));

        Assert.NotNull(loaded.Refusal);
    }

    [Fact]
    public async Task A_migration_checks_foreign_keys_although_tables_hide_the_pragma_functions()
    {
        await using TestDatabase database = await OpenAsync(4);
        Assert.Null((await database.ExecuteAsync(Tables + Hiding)).FirstFailure);

        SqlAnswer valid = await database.ExecuteAsync("PRAGMA foreign_keys=OFF; INSERT INTO c VALUES (1)");
        SqlAnswer orphaning = await database.ExecuteAsync("PRAGMA foreign_keys=OFF; DELETE FROM p");

        Assert.Null(valid.FirstFailure);
        Assert.Contains("FOREIGN KEY", orphaning.FirstFailure?.Message, StringComparison.OrdinalIgnoreCase);
        Assert.Equal("'p'", await database.RowsAsync("SELECT name FROM temp.pragma_table_xinfo('c')"));
        Assert.Equal("'c'", await database.RowsAsync("SELECT name FROM temp.pragma_table_list WHERE name='c'"));
    }

    private static Task<TestDatabase> OpenAsync(int rules) =>
        TestDatabase.OpenAsync(options => options with { Rules = RuleSets.All[rules - 1] });

    private static async Task<byte[]> BackupAsync(TestDatabase database)
    {
        using var file = new MemoryStream();
        await database.Machine.BackupAsync(file, vacuum: false, TestContext.Current.CancellationToken);
        return file.ToArray();
    }
}

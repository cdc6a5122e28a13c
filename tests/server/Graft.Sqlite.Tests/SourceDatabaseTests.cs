using System.Security.Cryptography;

namespace Graft.Sqlite.Tests;

/// <summary>Tests that reading a user's database returns its committed rows, and leaves its files unchanged.</summary>
public sealed class SourceDatabaseTests : IDisposable
{
    // With a view, the integrity check edits the schema in a second connection or in a temporary database.
    private const string Schema = "CREATE TABLE t(a); CREATE VIEW v AS SELECT 1; INSERT INTO t VALUES ('committed')";
    private const string Wal = $"PRAGMA journal_mode=WAL; {Schema}";

    // The small cache makes SQLite write uncommitted pages to the main file.
    private const string Unfinished =
        $"{Schema}; PRAGMA cache_size=1; BEGIN; UPDATE t SET a='uncommitted'; "
        + "CREATE TABLE big(a); INSERT INTO big VALUES (zeroblob(200000))";

    private readonly string _root = Directory.CreateTempSubdirectory("graft-source-tests-").FullName;

    private string Source => Path.Join(_root, "app.db");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData(Wal, "-wal -shm")]
    [InlineData(Wal, "-wal")]
    [InlineData(Unfinished, "-journal")]
    public void The_files_of_a_crashed_program_stay_unchanged(string sql, string suffixes)
    {
        Crash(sql, suffixes.Split(' '));

        AssertReadsWithoutChange(Source);
    }

    [Fact]
    public void A_WAL_is_found_next_to_the_target_of_a_link()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Creating a link requires a privilege.");
        Crash(Wal, ["-wal"]);

        AssertReadsWithoutChange(File.CreateSymbolicLink(Path.Join(_root, "link.db"), "app.db").FullName);
    }

    // Unlike a read-only directory, a dangling link also prevents root from creating the file.
    [Fact]
    public void A_WAL_is_read_even_if_its_index_cannot_be_created()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Creating a link requires a privilege.");
        Crash(Wal, ["-wal"]);
        File.CreateSymbolicLink(Source + "-shm", "missing/index");

        AssertReadsWithoutChange(Source);
    }

    [Fact]
    public void A_database_in_use_stays_unchanged_even_if_its_program_closes_it_first()
    {
        using SqliteConnection program = Connect(Source);
        program.Execute($"{Wal}; BEGIN; UPDATE t SET a='uncommitted'");
        string?[] before = Hashes();

        AssertReadsWithoutChange(Source);
        using (DatabaseFile.Open(Source))
        {
            program.Dispose();
        }

        Assert.Equal(before, Hashes());
    }

    [Fact]
    public void The_WAL_of_a_truncated_database_is_kept()
    {
        Crash(Wal, ["-wal"]);
        File.WriteAllBytes(Source, []);
        string?[] before = Hashes();

        DatabaseFile.Open(Source).Dispose();

        Assert.Equal(before, Hashes());
    }

    [Fact]
    public void A_closed_database_gets_no_sidecar_files()
    {
        using (SqliteConnection program = Connect(Source))
        {
            program.Execute(Wal);
        }

        AssertReadsWithoutChange(Source);

        Assert.Equal([Source], Directory.GetFiles(_root, "app.db*"));
    }

    private static SqliteConnection Connect(string path) =>
        SqliteConnection.Open(
            SqliteLibrary.Load(null),
            path,
            OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex,
            vfs: null
        );

    private static byte[] Read(string path)
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        byte[] content = new byte[file.Length];
        file.ReadExactly(content);
        return content;
    }

    private void Crash(string sql, string[] suffixes)
    {
        string live = Path.Join(_root, "live.db");
        using SqliteConnection program = Connect(live);
        program.Execute(sql);
        foreach (string suffix in suffixes.Append(""))
        {
            File.WriteAllBytes(Source + suffix, Read(live + suffix));
        }
    }

    private string?[] Hashes() =>
        Array.ConvertAll([Source, Source + "-wal", Source + "-journal"], static path =>
            File.Exists(path) ? Convert.ToHexString(SHA256.HashData(Read(path))) : null
        );

    private void AssertReadsWithoutChange(string path)
    {
        string?[] before = Hashes();
        string[] copies = [Path.Join(_root, "one.db"), Path.Join(_root, "two.db")];

        ExternalFile.Copy(path, copies[0], library: null);
        using (DatabaseFile file = DatabaseFile.Open(path))
        {
            Assert.Null(file.FindFault());
            file.CopyTo(copies[1]);
        }

        Assert.Equal(before, Hashes());
        foreach (string copy in copies)
        {
            using SqliteConnection connection = Connect(copy);
            Assert.Equal("committed", connection.Scalar("SELECT group_concat(a) FROM t"));
        }
    }
}

using Graft.Consensus;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Swarm;

/// <summary>
/// Generates database files like those of other applications: some intact, some with an inconsistent index, schema or
/// pages.
/// </summary>
internal sealed class FileDraws(SeededRandom random, SchemaDraws schema, StatementDraws statements)
{
    private const string File = "made.db";

    private static readonly string[] Pages =
    [
        "",
        "",
        "PRAGMA page_size=512",
        "PRAGMA page_size=1024",
        "PRAGMA page_size=8192",
        "PRAGMA page_size=65536",
        "PRAGMA auto_vacuum=FULL",
        "PRAGMA page_size=1024; PRAGMA auto_vacuum=INCREMENTAL",
        "PRAGMA encoding='UTF-16le'",
    ];

    // Inconsistencies left by applications that edit the schema directly.
    private static readonly string[] Inconsistencies =
    [
        "CREATE INDEX bent ON t3(b); UPDATE sqlite_master SET sql='CREATE INDEX bent ON t3(c)' WHERE name='bent'",
        "CREATE INDEX bent ON t3(b) WHERE c > 1; UPDATE sqlite_master SET sql='CREATE INDEX bent ON t3(b)' WHERE "
            + "name='bent'",
        "CREATE INDEX bent ON t3(b); UPDATE sqlite_master SET sql='CREATE UNIQUE INDEX bent ON t3(b)' WHERE "
            + "name='bent'",
        "CREATE INDEX bent ON t3(abs(b)); UPDATE sqlite_master SET sql='CREATE INDEX bent ON t3(hex(b))' WHERE "
            + "name='bent'",
        "CREATE TABLE bent(a, b); UPDATE sqlite_master SET sql='CREATE TABLE bent(a COLLATE foreign_one, b)' WHERE "
            + "name='bent'",
        "CREATE TABLE bent(a, b); UPDATE sqlite_master SET sql='CREATE TABLE bent(a, b AS (foreign_one(a)))' WHERE "
            + "name='bent'",
        "CREATE TABLE bent(a, b); UPDATE sqlite_master SET sql='CREATE TABLE bent(a NOT NULL, b CHECK (b > 7))' WHERE "
            + "name='bent'",
        "CREATE VIEW bent AS SELECT 1; UPDATE sqlite_master SET sql='CREATE VIEW bent AS SELECT foreign_one(a) FROM "
            + "t3' WHERE name='bent'",
        "CREATE TABLE bent(a); UPDATE sqlite_master SET rootpage=(SELECT rootpage FROM sqlite_master WHERE name='t3') "
            + "WHERE name='bent'",
        "CREATE TABLE bent(a); UPDATE sqlite_master SET rootpage=99999 WHERE name='bent'",
        "CREATE TABLE bent(a); UPDATE sqlite_master SET sql='CREATE TABLE other(a)' WHERE name='bent'",
        "CREATE TABLE bent(a); UPDATE sqlite_master SET name='T3' WHERE name='bent'",
        "CREATE TABLE n(a INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO n VALUES (5); UPDATE sqlite_sequence SET "
            + "seq=1",
        "CREATE TABLE n(a INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO n VALUES (5); UPDATE sqlite_sequence SET "
            + "seq='many'",
        "CREATE TABLE n(a INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO n VALUES (5); UPDATE sqlite_sequence SET "
            + "seq=9223372036854775807",
        "CREATE TABLE n(a INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO n VALUES (5); INSERT INTO sqlite_sequence "
            + "VALUES ('n', 3), ('none', 4), (NULL, NULL)",
        "CREATE TABLE n(a INTEGER PRIMARY KEY AUTOINCREMENT); UPDATE sqlite_master SET sql='CREATE TABLE "
            + "sqlite_sequence(name, seq, more)' WHERE name='sqlite_sequence'",
        "CREATE TABLE n(a INTEGER PRIMARY KEY AUTOINCREMENT); UPDATE sqlite_master SET sql='CREATE TABLE "
            + "sqlite_sequence(seq)' WHERE name='sqlite_sequence'",
        "ANALYZE; INSERT INTO sqlite_stat1 VALUES ('t3', NULL, 'x y z'), ('none', 'none', '-1 0'), (1, 2, 3)",
    ];

    private readonly List<string> _how = [];

    /// <summary>Generates a database file.</summary>
    /// <param name="how">A description of the file's peculiarities.</param>
    internal byte[] Draw(out string how)
    {
        _how.Clear();
        var disk = new MemoryDisk();
        SqliteLibrary library = SqliteLibrary.Load(null);
        var clock = new StoppedClock();
        using (
            var factory = new ConnectionFactory(
                new Engine(library, foreignKeys: true, RuleSets.Newest),
                "/",
                new DiskVfs(library, disk, clock)
            )
        )
        using (SqliteConnection made = factory.OpenSuccessor($"/{File}"))
        {
            factory.Writer.SetTime(clock.GetUtcNow());
            new PlainChance(made).Begin(random.NextUInt64());
            _how.Add(random.Chance(500) ? Pages[random.Next(0, Pages.Length - 1)] : "");
            Try(made, _how[0]);
            Fill(made);
        }

        using IDiskFile file = disk.Open(File, DiskAccess.Read);
        byte[] bytes = new byte[file.Length];
        file.ReadAll(bytes, 0);
        bytes = random.Chance(300) ? Spoil(bytes) : bytes;
        how = string.Join(" / ", _how);
        return bytes;
    }

    private void Fill(SqliteConnection made)
    {
        foreach (string sql in schema.Opening())
        {
            Try(made, sql);
        }

        for (int left = random.Next(5, 20); left > 0; left--)
        {
            Try(made, statements.Write());
        }

        Try(made, "COMMIT");
        if (random.Chance(500))
        {
            // Run the statements separately, because the schema is unreadable once it is corrupt.
            Try(made, "PRAGMA writable_schema=ON");
            _how.Add(Inconsistencies[random.Next(0, Inconsistencies.Length - 1)]);
            foreach (string sql in _how[^1].Split("; "))
            {
                Try(made, sql);
            }
        }

        Try(made, random.Chance(200) ? "PRAGMA journal_mode=WAL" : "");
    }

    private static void Try(SqliteConnection made, string sql)
    {
        try
        {
            made.Execute(sql);
        }
        catch (SqliteException)
        {
            // Skip statements that SQLite rejects.
        }
    }

    private byte[] Spoil(byte[] bytes)
    {
        int at = random.Next(0, bytes.Length - 1);
        _how.Add($"corrupted at offset {at}");
        switch (random.Next(0, 5))
        {
            case 0:
                return bytes[..at];
            case 1:
                return bytes[..(at & ~4095)];
            case 2:
                return [.. bytes, .. bytes[at..]];
            case 3:
                bytes[random.Next(0, 99)] = (byte)random.Next(0, 255);
                return bytes;
            default:
                bytes.AsSpan(at, Math.Min(random.Next(1, 40), bytes.Length - at)).Fill((byte)random.Next(0, 255));
                return bytes;
        }
    }
}

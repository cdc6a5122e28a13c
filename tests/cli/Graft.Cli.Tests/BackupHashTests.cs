using System.Security.Cryptography;

namespace Graft.Cli.Tests;

/// <summary>Tests the hash by which a restore detects that a backup file has changed.</summary>
public sealed class BackupHashTests
{
    [Fact]
    public void The_hash_of_a_database_covers_its_WAL()
    {
        using var scratch = new ScratchDirectory();
        string path = scratch.PathOf("shop.db");
        File.WriteAllBytes(path, "pages"u8);
        File.WriteAllBytes(path + "-wal", []);
        string before = DatabaseDirectory.HashOf(path);

        File.WriteAllBytes(path + "-wal", "frames"u8);

        Assert.Equal(Convert.ToHexString(SHA256.HashData("pages"u8)), before);
        Assert.NotEqual(before, DatabaseDirectory.HashOf(path), StringComparer.Ordinal);
    }
}

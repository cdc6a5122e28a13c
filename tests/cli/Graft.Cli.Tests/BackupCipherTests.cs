using System.Security.Cryptography;
using Graft.Archive;

namespace Graft.Cli.Tests;

/// <summary>Tests the format of encrypted backups (docs/internals/encrypted-backups.md).</summary>
public sealed class BackupCipherTests
{
    private const int Header = BackupCipher.HeaderBytes;
    private const int Chunk = BackupCipher.ChunkBytes;
    private const int Stored = Chunk + BackupCipher.TagBytes;

    private static readonly byte[] Secret = [.. Enumerable.Range(1, 32).Select(static each => (byte)each)];
    private static readonly ArchiveKey Key = new(Secret);

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(Chunk - 1)]
    [InlineData(Chunk)]
    [InlineData(Chunk + 1)]
    [InlineData(3 * Chunk)]
    public void A_file_is_decrypted_both_by_graft_and_as_the_specification_says(int length)
    {
        byte[] data = DataOf(length);

        byte[] file = Encrypt(data);

        Assert.Equal(data, Decrypt(file));
        Assert.Equal(data, DecryptAsSpecified(file));
        Assert.NotEqual(file[Header..], Encrypt(data)[Header..]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3000)]
    public void A_manifest_precedes_the_data_and_may_span_chunks(int databases)
    {
        SavedDatabase[] manifest =
        [
            .. Enumerable
                .Range(1, databases)
                .Select(static i => new SavedDatabase($"d{i}", new(ulong.MaxValue), new((ulong)i))),
        ];
        byte[] data = DataOf(Chunk + 5);
        using var file = new MemoryStream();
        using var read = new MemoryStream();

        using (var stream = new EncryptingStream(file, Key, BackupContent.File, manifest))
        {
            stream.Write(data);
            stream.Complete();
        }

        file.Position = 0;
        Assert.Equal(manifest, BackupInput.Decrypt("file", file, read, [Key], CancellationToken.None).Manifest);
        Assert.Equal(data, read.ToArray());
        Assert.Equal(2, file.ToArray()[8]);
    }

    [Fact]
    public void Every_change_of_a_file_is_refused()
    {
        byte[] file = Encrypt(DataOf((2 * Chunk) + 20));
        (byte[] first, byte[] second) = (
            file[Header..(Header + Stored)],
            file[(Header + Stored)..(Header + (2 * Stored))]
        );
        byte[] last = file[(Header + (2 * Stored))..];
        int[] offsets =
        [
            .. Enumerable.Range(0, Header + 2),
            .. Enumerable.Range(Header + Stored - 17, 19),
            .. Enumerable.Range(file.Length - last.Length, last.Length),
        ];
        List<byte[]> changed =
        [
            .. offsets.Select(at => file[..at]),
            .. offsets.Select(at => (byte[])[.. file[..at], (byte)(file[at] ^ 2), .. file[(at + 1)..]]),
            [.. file, 0],
            [.. file, .. last],
            [.. file[..Header], .. second, .. first, .. last],
            [.. file[..Header], .. first, .. last],
            [.. Encrypt(DataOf((2 * Chunk) + 20))[..(Header + Stored)], .. second, .. last],
        ];

        Assert.All(changed, static each =>
            Assert.Equal(FailureCode.Refused, Assert.Throws<FailureException>(() => Decrypt(each)).Failure.Code)
        );
    }

    [Fact]
    public void The_output_of_a_writer_that_did_not_complete_is_refused()
    {
        using var file = new MemoryStream();

        using (var stream = new EncryptingStream(file, Key, BackupContent.File))
        {
            stream.Write(DataOf(Chunk + 5));
            stream.Flush();
        }

        Assert.Throws<FailureException>(() => Decrypt(file.ToArray()));
    }

    [Fact]
    public void Encryption_and_decryption_allocate_nothing_for_each_chunk()
    {
        byte[] data = DataOf(Chunk);
        using var file = new MemoryStream(Header + (65 * Stored));
        long before = GC.GetAllocatedBytesForCurrentThread();

        using (var stream = new EncryptingStream(file, Key, BackupContent.File))
        {
            for (int i = 0; i < 64; i++)
            {
                stream.Write(data);
            }

            stream.Complete();
        }

        file.Position = 0;
        BackupInput.Decrypt("file", file, Stream.Null, [Key], CancellationToken.None);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 4 * Chunk);
    }

    private static byte[] DataOf(int length) => [.. Enumerable.Range(0, length).Select(static i => (byte)(i % 251))];

    private static byte[] Encrypt(byte[] data)
    {
        using var file = new MemoryStream();
        using var stream = new EncryptingStream(file, Key, BackupContent.File);
        foreach (byte[] part in data.Chunk(50_000))
        {
            stream.Write(part);
        }

        stream.Complete();
        return file.ToArray();
    }

    private static byte[] Decrypt(byte[] file)
    {
        using var data = new MemoryStream();
        BackupInput.Decrypt("file", new MemoryStream(file), data, [Key], CancellationToken.None);
        return data.ToArray();
    }

    // Shares no code or constant with the product, so that the stored format can't change unnoticed.
    private static byte[] DecryptAsSpecified(byte[] file)
    {
        byte[] id = HKDF.DeriveKey(HashAlgorithmName.SHA256, Secret, 8, [], [.. "graft archive key id"u8]);
        Assert.Equal([.. "GRAFTENC"u8, 1, 1, 0, 0, 0, 0, 0, 0, .. id], file[..24]);
        byte[] key = HKDF.DeriveKey(HashAlgorithmName.SHA256, Secret, 32, file[24..56], [.. "graft backup file"u8]);
        using var cipher = new AesGcm(key, 16);
        byte[][] chunks = [.. file[56..].Chunk(65_552)];
        List<byte> data = [];
        foreach ((int number, byte[] chunk) in chunks.Index())
        {
            byte[] nonce = [.. new byte[10], (byte)number, number == chunks.Length - 1 ? (byte)1 : (byte)0];
            byte[] plain = new byte[chunk.Length - 16];
            cipher.Decrypt(nonce, chunk[..^16], chunk[^16..], plain, file[..56]);
            data.AddRange(plain);
        }

        return [.. data];
    }
}

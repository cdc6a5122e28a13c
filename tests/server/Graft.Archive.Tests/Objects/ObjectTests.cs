using System.Text;
using Graft.Consensus;

namespace Graft.Archive.Tests;

public sealed class ObjectTests : IDisposable
{
    private static readonly ArchiveKeys Encrypted = new(Sample.Key(1));

    private readonly MemoryStore _store = new();

    public void Dispose() => _store.Dispose();

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData((1 << 20) - 1)]
    [InlineData(1 << 20)]
    [InlineData((5 << 20) + 3)]
    public async Task Object_content_round_trips(int length)
    {
        byte[] content = Sample.Bytes(length, seed: length);
        foreach (ArchiveKeys keys in (ArchiveKeys[])[ArchiveKeys.None, Encrypted])
        {
            string name = Store(keys, content);

            foreach (int request in (int[])[100, ObjectReader.Whole])
            {
                Assert.Equal(content, await ReadAsync(name, keys, request));
            }
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_change_anywhere_is_noticed_and_named()
    {
        byte[] content = Sample.Bytes(3000, seed: 1);
        foreach (ArchiveKeys keys in (ArchiveKeys[])[ArchiveKeys.None, Encrypted])
        {
            string name = Store(keys, content, blocks: 3);
            byte[] sound = _store.Objects[name];
            for (int at = 0; at < sound.Length; at++)
            {
                byte[] changed = [.. sound];
                changed[at] ^= (byte)(1 << (at % 8));
                _store.Objects[name] = changed;

                Assert.Contains(name, (await FailAsync(name, keys)).Message, StringComparison.Ordinal);
            }
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_object_that_is_cut_or_longer_is_noticed()
    {
        foreach (ArchiveKeys keys in (ArchiveKeys[])[ArchiveKeys.None, Encrypted])
        {
            string name = Store(keys, Sample.Bytes(3000, seed: 1), blocks: 3);
            byte[] sound = _store.Objects[name];
            for (int length = 0; length < sound.Length; length++)
            {
                _store.Objects[name] = sound[..length];
                await FailAsync(name, keys);
            }

            _store.Objects[name] = [.. sound, 0];
            await FailAsync(name, keys);
        }
    }

    [Fact]
    public async Task An_object_under_another_name_is_noticed()
    {
        foreach (ArchiveKeys keys in (ArchiveKeys[])[ArchiveKeys.None, Encrypted])
        {
            string name = Store(keys, [1, 2, 3]);
            string other = Sample.Tail(99).ToString();
            _store.Objects[other] = _store.Objects[name];

            await FailAsync(other, keys);
        }
    }

    [Fact]
    public async Task Blocks_of_two_objects_cannot_be_mixed()
    {
        foreach (ArchiveKeys keys in (ArchiveKeys[])[ArchiveKeys.None, Encrypted])
        {
            string name = Store(keys, [1, 2, 3]);
            byte[] one = _store.Objects[name];
            _store.Objects.Remove(name);
            byte[] other = _store.Objects[Store(keys, [4, 5, 6])];

            _store.Objects[name] = [.. one[..ObjectHeader.Size], .. other[ObjectHeader.Size..]];

            await FailAsync(name, keys);
        }
    }

    [Fact]
    public async Task A_newer_object_format_is_rejected_with_upgrade_advice()
    {
        string name = Store(ArchiveKeys.None, [1, 2, 3]);
        byte[] later = _store.Objects[name];
        later[8] = 2;
        uint check = Crc32C.Continue(Crc32C.Of(later.AsSpan(0, 44)), Encoding.ASCII.GetBytes(name));
        BitConverter.TryWriteBytes(later.AsSpan(44), check);

        ArchiveException refused = await FailAsync(name, ArchiveKeys.None, ArchiveError.Newer);

        Assert.Contains("Upgrade Graft", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Reading_without_the_right_key_fails_and_reports_key_ids()
    {
        string name = Store(Encrypted, [1, 2, 3]);

        ArchiveException none = await FailAsync(name, ArchiveKeys.None, ArchiveError.WrongKey);
        ArchiveException other = await FailAsync(name, new(Sample.Key(2)), ArchiveError.WrongKey);

        Assert.Contains($"{Sample.Key(1).Id:x16}", none.Message, StringComparison.Ordinal);
        Assert.Contains($"{Sample.Key(2).Id:x16}", other.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_key_that_was_replaced_still_opens_what_it_has_encrypted()
    {
        string name = Store(Encrypted, [1, 2, 3]);

        byte[] read = await ReadAsync(name, new(Sample.Key(2), Sample.Key(1)), ObjectReader.Whole);

        Assert.Equal([1, 2, 3], read);
    }

    [Fact]
    public async Task With_a_key_plaintext_objects_are_rejected_unless_allowed()
    {
        string name = Store(ArchiveKeys.None, [1, 2, 3]);

        await FailAsync(name, Encrypted, ArchiveError.WrongKey);

        Assert.Equal([1, 2, 3], await ReadAsync(name, new(Sample.Key(1)) { AcceptsPlain = true }, ObjectReader.Whole));
    }

    [Fact]
    public void Encrypted_objects_do_not_have_their_content_in_them()
    {
        byte[] content = Sample.Bytes(100, seed: 3);

        byte[] plain = _store.Objects[Store(ArchiveKeys.None, content)];
        _store.Objects.Clear();
        byte[] encrypted = _store.Objects[Store(Encrypted, content)];

        Assert.True(plain.AsSpan().IndexOf(content.AsSpan(0, 16)) > 0);
        Assert.True(encrypted.AsSpan().IndexOf(content.AsSpan(0, 16)) < 0);
    }

    [Fact]
    public void A_key_file_has_a_key_on_each_line()
    {
        string file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, $"# new\n{new string('a', 64)}\n\n{new string('B', 64)}\n");
            Assert.Equal([Sample.Key(0xaa).Id, Sample.Key(0xbb).Id], ArchiveKey.ReadFile(file).Select(key => key.Id));

            foreach (string wrong in (string[])["", "secret", new string('a', 62)])
            {
                File.WriteAllText(file, wrong);
                ArchiveException refused = Assert.Throws<ArchiveException>(() => ArchiveKey.ReadFile(file));
                Assert.Contains("openssl rand -hex 32", refused.Message, StringComparison.Ordinal);
            }
        }
        finally
        {
            File.Delete(file);
        }

        Assert.Equal(
            ArchiveError.WrongKey,
            Assert.Throws<ArchiveException>(() => ArchiveKey.ReadFile($"{file}.none")).Error
        );
    }

    private string Store(ArchiveKeys keys, byte[] content, int blocks = 1)
    {
        TailName name = Sample.Tail((ulong)_store.Objects.Count);
        using var writer = new ObjectWriter(name, keys);
        foreach (byte[] piece in content.Chunk(Math.Max(1, (content.Length + blocks - 1) / blocks)))
        {
            writer.Write(piece);
            if (blocks > 1)
            {
                writer.EndBlock();
            }
        }

        _store.Objects[name.ToString()] = writer.Complete().ToArray();
        return name.ToString();
    }

    private async Task<byte[]> ReadAsync(string name, ArchiveKeys keys, int request)
    {
        using ObjectReader reader = await ObjectReader.OpenAsync(_store, name, keys, request, Sample.Token);
        var content = new MemoryStream();
        byte[] buffer = new byte[100_000];
        while (await reader.ReadAsync(buffer, Sample.Token) is > 0 and int count)
        {
            await content.WriteAsync(buffer.AsMemory(0, count), Sample.Token);
        }

        return content.ToArray();
    }

    // A flipped bit in the header may also look like a different key, but never like intact content.
    private async Task<ArchiveException> FailAsync(
        string name,
        ArchiveKeys keys,
        ArchiveError error = ArchiveError.Damaged
    ) => await Sample.FailAsync(error, () => ReadAsync(name, keys, ObjectReader.Whole));
}

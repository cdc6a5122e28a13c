using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Tests.Machines;

public sealed class CrashMarkerFileTests
{
    private const string Name = "marker";

    private readonly MemoryDisk _disk = new();

    public CrashMarkerFileTests()
    {
        var marker = new CrashMarkerFile(_disk, Name, "GRAFTAP2"u8, words: 2) { [1] = 7 };
        Assert.True(marker.TrySave());
        marker.Close();
    }

    [Fact]
    public void The_file_contains_the_magic_the_words_and_their_checksum()
    {
        byte[] bytes = new byte[32];
        using IDiskFile saved = _disk.Open(Name, DiskAccess.ReadWrite);

        int length = saved.Read(bytes, 0);

        Assert.Equal(20, length);
        Assert.Equal("47524146544150320700000000000000", Convert.ToHexString(bytes, 0, 16));
        Assert.Equal(Crc32C.Of(bytes.AsSpan(0, 16)), BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(16)));
    }

    [Fact]
    public void Only_a_file_of_the_same_format_is_valid()
    {
        Assert.Equal((true, true), Load(Name, "GRAFTAP2"u8));
        Assert.Equal((false, true), Load(Name, "GRAFTEX1"u8));
        Assert.Equal((false, false), Load("missing", "GRAFTAP2"u8));
    }

    [Fact]
    public void A_corrupt_file_is_readable_but_invalid()
    {
        using (IDiskFile saved = _disk.Open(Name, DiskAccess.ReadWrite))
        {
            saved.Write("x"u8, 8);
        }

        Assert.Equal((false, true), Load(Name, "GRAFTAP2"u8));
    }

    [Fact]
    public void An_apply_marker_keeps_its_released_size()
    {
        var group = new GroupId(1);
        var marker = new ApplyCrashMarker(_disk, group, program: 1, logEnd: null, now: 0);

        marker.Leave(EntryId.Of(1, 2), isHeld: true);

        using IDiskFile saved = _disk.Open(ApplyCrashMarker.PathOf(group), DiskAccess.ReadWrite);
        Assert.Equal(76, saved.Read(new byte[100], 0));
    }

    private (bool IsValid, bool IsReadable) Load(string path, ReadOnlySpan<byte> magic)
    {
        var marker = new CrashMarkerFile(_disk, path, magic, words: 2);
        bool isValid = marker.TryLoad(out bool isReadable);
        marker.Close();
        return (isValid, isReadable);
    }
}

namespace Graft.Pages.Tests;

/// <summary>Scratch space in memory with a fixed capacity, for one file at a time.</summary>
internal sealed class ArrayScratch(int capacity) : IScratchFile
{
    internal byte[] Bytes { get; } = new byte[capacity];

    internal bool IsOpen { get; private set; }

    internal IScratchFile Create()
    {
        Assert.False(IsOpen);
        IsOpen = true;
        return this;
    }

    public void Dispose()
    {
        Array.Clear(Bytes);
        IsOpen = false;
    }

    public void Write(ReadOnlySpan<byte> bytes, long offset)
    {
        if (offset + bytes.Length > Bytes.Length)
        {
            throw new ScratchFullException();
        }

        bytes.CopyTo(Bytes.AsSpan((int)offset));
    }

    public void Read(Span<byte> bytes, long offset) => Bytes.AsSpan((int)offset, bytes.Length).CopyTo(bytes);
}

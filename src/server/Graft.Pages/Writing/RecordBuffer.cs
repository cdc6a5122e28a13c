using Graft.Storage;

namespace Graft.Pages;

/// <summary>A buffer for the pages of the next journal record.</summary>
/// <param name="isShared">Whether the store is one of many, and must keep no buffer between records.</param>
internal sealed class RecordBuffer(bool isShared)
{
    internal byte[] Bytes { get; private set; } = [];

    /// <summary>Enlarges the buffer to at least this size, and keeps its contents.</summary>
    internal void Grow(int size)
    {
        byte[] larger = isShared ? StorageBuffers.Pool.Rent(size) : new byte[size];
        Bytes.CopyTo(larger, 0);
        Release();
        Bytes = larger;
    }

    /// <summary>Declares that the contents are no longer needed.</summary>
    internal void Release()
    {
        if (isShared && Bytes.Length > 0)
        {
            StorageBuffers.Pool.Return(Bytes);
            Bytes = [];
        }
    }
}

using System.Buffers.Binary;

namespace Graft.Run.Supervisor.Tests;

/// <summary>A database as a node stores it, built only from the supervisor's messages.</summary>
/// <param name="file">The initial contents.</param>
internal sealed class ModelReplica(byte[] file)
{
    private readonly List<byte[]> _parts = [];

    internal byte[] Bytes { get; private set; } = file;

    /// <summary>The page size of the messages.</summary>
    internal int PageSize { get; set; }

    /// <summary>Adds the body of a pages or audit message.</summary>
    internal void Add(byte[] part) => _parts.Add(part);

    internal void Discard() => _parts.Clear();

    /// <summary>Applies the parts as a commit.</summary>
    internal void Commit() => Bytes = Apply();

    /// <summary>Returns whether the parts of an audit match.</summary>
    internal bool Audit() => Apply().AsSpan().SequenceEqual(Bytes);

    private byte[] Apply()
    {
        int size = BinaryPrimitives.ReadInt32LittleEndian(_parts[0]);
        byte[] after = new byte[size * PageSize];
        if (PageSize == ModelFormat.PageSizeOf(Bytes))
        {
            Bytes.AsSpan(0, Math.Min(Bytes.Length, after.Length)).CopyTo(after);
        }

        foreach (byte[] part in _parts)
        {
            int count = BinaryPrimitives.ReadInt32LittleEndian(part.AsSpan(4));
            ModelMachine.Check(BinaryPrimitives.ReadInt32LittleEndian(part) == size);
            ModelMachine.Check(part.Length == PagesMessage.Length(count, PageSize));
            for (int index = 0; index < count; index++)
            {
                int number = BinaryPrimitives.ReadInt32LittleEndian(part.AsSpan(8 + (4 * index)));
                PagesMessage.Page(part, index, count, PageSize).CopyTo(after.AsSpan((number - 1) * PageSize));
            }
        }

        _parts.Clear();
        return after;
    }
}

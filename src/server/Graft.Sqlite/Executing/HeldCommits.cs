namespace Graft.Sqlite;

/// <summary>The large commits whose <see cref="CommitHandle"/> this node has submitted. Thread-safe.</summary>
internal sealed class HeldCommits
{
    private readonly Lock _gate = new();

    // Each attempt of a write has its own item.
    private readonly LinkedList<(byte[] Handle, ReadOnlyMemory<byte> Command)> _held = [];

    /// <inheritdoc cref="ILockingStateMachine.Hold"/>
    internal HeldCommand? Hold(ReadOnlyMemory<byte> command)
    {
        if (command.Length > CommandParts.BytesMax || CommitHandle.Of(command) is not { } handle)
        {
            return null;
        }

        LinkedListNode<(byte[], ReadOnlyMemory<byte>)> item;
        lock (_gate)
        {
            item = _held.AddLast((handle, command));
        }

        return new HeldCommand(handle, () =>
        {
            lock (_gate)
            {
                _held.Remove(item);
            }
        });
    }

    /// <summary>Returns the commit that a handle stands for; null if this node doesn't hold it.</summary>
    internal ReadOnlyMemory<byte>? Find(ReadOnlySpan<byte> handle)
    {
        lock (_gate)
        {
            foreach ((byte[] each, ReadOnlyMemory<byte> command) in _held)
            {
                if (handle.SequenceEqual(each))
                {
                    return command;
                }
            }

            return null;
        }
    }
}

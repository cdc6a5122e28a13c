using System.Buffers.Binary;

namespace Graft.Simulation.Nodes;

/// <summary>One replica of a <see cref="Subject"/>, paired with the simulation's own list machine.</summary>
internal class TestedMachine(
    Subject subject,
    CommandHistory history,
    string node,
    ListMachine list,
    IStateMachine machine
) : IStateMachine, IVersionedStateMachine, IAsyncDisposable
{
    public int SupportedVersion => MachineVersion.Of(machine);

    private protected Subject Subject => subject;

    private protected CommandHistory History => history;

    private protected string Node => node;

    private protected ListMachine List => list;

    public async ValueTask ApplyAsync(CommandBatch batch)
    {
        int position = list.Length;
        await list.ApplyAsync(batch);
        var own = new CommandBatch();
        for (int i = 0; i < batch.Count; i++)
        {
            own.Add(Subject.CommandIn(batch[i]), batch.At(i));
            subject.RecordStart(position + i, own[i]);
        }

        await machine.ApplyAsync(own);
        for (int i = 0; i < batch.Count; i++)
        {
            subject.RecordApplied(history, node, position + i, own[i], own.At(i), own.AnswerAt(i));
            batch.Answer(i, Subject.Join(batch.AnswerAt(i), own.AnswerAt(i)));
        }
    }

    public virtual async ValueTask<ReadOnlyMemory<byte>> QueryAsync(
        ReadOnlyMemory<byte> query,
        CancellationToken cancellation
    ) => Subject.Join(await list.QueryAsync(default, cancellation), await machine.QueryAsync(query, cancellation));

    public virtual async ValueTask<IStateImage> CaptureAsync()
    {
        IStateImage lines = await list.CaptureAsync();
        IStateImage state = await machine.CaptureAsync();
        return state is IFlushingImage flushing ? new FlushingImage(lines, flushing) : new Image(lines, state);
    }

    public virtual async ValueTask RestoreAsync(Stream image)
    {
        byte[] length = new byte[sizeof(int)];
        await image.ReadExactlyAsync(length);
        byte[] lines = new byte[BinaryPrimitives.ReadInt32LittleEndian(length)];
        await image.ReadExactlyAsync(lines);
        await list.RestoreAsync(new MemoryStream(lines));
        await machine.RestoreAsync(image);
    }

    public virtual ValueTask DisposeAsync() => new MachineEnd(machine).DisposeAsync();

    private sealed class FlushingImage(IStateImage list, IFlushingImage machine) : Image(list, machine), IFlushingImage
    {
        public void OnSnapshotDurable() => machine.OnSnapshotDurable();
    }

    private class Image(IStateImage list, IStateImage machine) : IStateImage
    {
        public async ValueTask WriteAsync(Stream image, CancellationToken cancellation)
        {
            using var lines = new MemoryStream();
            await list.WriteAsync(lines, cancellation);
            byte[] length = new byte[sizeof(int)];
            BinaryPrimitives.WriteInt32LittleEndian(length, (int)lines.Length);
            await image.WriteAsync(length, cancellation);
            await image.WriteAsync(lines.ToArray(), cancellation);
            await machine.WriteAsync(image, cancellation);
        }

        public void Dispose()
        {
            list.Dispose();
            machine.Dispose();
        }
    }
}

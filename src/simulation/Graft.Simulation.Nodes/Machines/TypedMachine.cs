using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace Graft.Simulation.Nodes;

/// <summary>Adapts a typed state machine to the byte-level interface, and adds query support.</summary>
[RequiresUnreferencedCode("Uses reflection-based JSON serialization.")]
[RequiresDynamicCode("Uses reflection-based JSON serialization.")]
internal sealed class TypedMachine<TMachine, TCommand, TResult>(TMachine machine, Func<TMachine, object?> read)
    : IStateMachine,
        IVersionedStateMachine
    where TMachine : IStateMachine<TCommand, TResult>
{
    public int SupportedVersion => MachineVersion.Of(machine);

    internal static byte[] Encode(TCommand command) =>
        JsonSerializer.SerializeToUtf8Bytes(command, JsonSerializerOptions.Web);

    public ValueTask ApplyAsync(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count; i++)
        {
            TCommand command = JsonSerializer.Deserialize<TCommand>(batch[i].Span, JsonSerializerOptions.Web)!;
            batch.Answer(
                i,
                JsonSerializer.SerializeToUtf8Bytes(machine.Apply(command, batch.At(i)), JsonSerializerOptions.Web)
            );
        }

        return default;
    }

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        ValueTask.FromResult<ReadOnlyMemory<byte>>(
            JsonSerializer.SerializeToUtf8Bytes(read(machine), JsonSerializerOptions.Web)
        );

    public ValueTask<IStateImage> CaptureAsync()
    {
        using var saved = new MemoryStream();
        machine.Save(saved);
        return ValueTask.FromResult<IStateImage>(new SavedImage(saved.ToArray()));
    }

    public ValueTask RestoreAsync(Stream image)
    {
        machine.Load(image);
        return default;
    }

    private sealed class SavedImage(byte[] saved) : IStateImage
    {
        public ValueTask WriteAsync(Stream image, CancellationToken cancellation) =>
            image.WriteAsync(saved, cancellation);

        public void Dispose() { }
    }
}

using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Graft;

/// <summary>
/// A state machine backed by a program that is run once per command or query (docs/reference/external-machines.md).
/// </summary>
#pragma warning disable CA1001 // No timer or wait handle to dispose, and Abandon may come after shutdown.
internal sealed class OneShotMachine(IProgramHost host, ExternalOptions options)
    : IStateMachine,
        IMachineStart,
        IMachineStop
#pragma warning restore CA1001
{
    /// <summary>
    /// The maximum size in bytes of a command or query as a JSON string. Linux limits one argument to 128 KiB, and
    /// Graft applies this maximum on all platforms.
    /// </summary>
    internal const int DataBytesMax = 120_000;

    private const int Init = 1;
    private const int Query = 2;
    private const int Command = 3;

    // Higher statuses are reserved by shells (not executable, not found, killed by a signal) and are not results of the
    // command.
    private const int StatusMax = 125;

    private static readonly UTF8Encoding Strict = new(
        encoderShouldEmitUTF8Identifier: false,
        throwOnInvalidBytes: true
    );

    private readonly CancellationTokenSource _abandoned = new();
    private string _id = "";

    public async ValueTask StartAsync(MachineContext context)
    {
        _id = options.Id ?? context.Node.Value.ToString("x16", CultureInfo.InvariantCulture);
        if (context.Group != GraftNode.DefaultGroup)
        {
            _id = $"{_id}-{context.Group}";
        }

        ExternalAnswer result = await EvaluateAsync(default, Init);
        if (result.IsError)
        {
            throw new ExternalProgramException(
                $"{host} failed to initialize (request type {Init}): it exited with status "
                    + $"{result.Status}. {result.Text}"
            );
        }
    }

    public async ValueTask ApplyAsync(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count; i++)
        {
            ReadOnlyMemory<byte>? command = options.Envelope is { } envelope
                ? envelope.ReadCommand(batch[i])
                : batch[i];
            batch.Answer(
                i,
                (command is { } data ? await EvaluateAsync(data, Command) : ExternalEnvelope.NotForPrograms).Encode()
            );
        }
    }

    public async ValueTask<ReadOnlyMemory<byte>> QueryAsync(
        ReadOnlyMemory<byte> query,
        CancellationToken cancellation
    ) =>
        (
            (options.Envelope is { } envelope ? envelope.ReadQuery(query) : query) is { } data
                ? await EvaluateAsync(data, Query)
                : ExternalEnvelope.NotForPrograms
        ).Encode();

    public ValueTask<IStateImage> CaptureAsync() =>
        throw new NotSupportedException(
            "A program that runs once per request does not support snapshots, so the log is never compacted."
        );

    public ValueTask RestoreAsync(Stream image) =>
        throw new NotSupportedException(
            "A program that runs once per request cannot restore a snapshot. "
                + "The snapshot was written by a different kind of state machine."
        );

    // If left running, the program would write to the state of the node's next incarnation.
    public void Abandon() => _abandoned.Cancel();

    public override string ToString() => $"{host}";

    private async ValueTask<ExternalAnswer> EvaluateAsync(ReadOnlyMemory<byte> data, int type)
    {
        string text;
        try
        {
            text = Strict.GetString(data.Span);
        }
        catch (DecoderFallbackException)
        {
            return ExternalAnswer.Refusal(
                1,
                "It isn't UTF-8 text, and a program that is run once for each evaluation takes nothing else."
            );
        }

        // Measure without the ID, which differs between nodes: all nodes must reject the same commands.
        var encoded = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(encoded, ExternalText.Plain))
        {
            json.WriteStringValue(text);
        }

        if (encoded.WrittenCount > DataBytesMax)
        {
            return ExternalAnswer.Refusal(
                1,
                $"It has {encoded.WrittenCount} bytes in JSON; an argument takes {DataBytesMax}. "
                    + "A long-lived program takes more."
            );
        }

        ProgramEnd end = await host.RunAsync(Argument(text, type), _abandoned.Token);
        return end.Status switch
        {
            0 => new ExternalAnswer(0, end.Output),
            > 0 and <= StatusMax => new ExternalAnswer((byte)end.Status, end.Errors),
            _ => throw new ExternalProgramException(
                $"{host} was killed or could not be run (exit status {end.Status}). "
                    + $"{Encoding.UTF8.GetString(end.Errors.Span).Trim()}"
            ),
        };
    }

    private string Argument(string data, int type)
    {
        var argument = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(argument, ExternalText.Plain))
        {
            json.WriteStartObject();
            json.WriteString("id", _id);
            json.WriteString("data", data);
            json.WriteNumber("type", type);
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(argument.WrittenSpan);
    }
}

using System.Buffers;
using System.Text;
using System.Text.Json;

namespace Graft;

/// <summary>
/// A state machine backed by a long-lived program that exchanges JSON lines (docs/reference/external-machines.md).
/// </summary>
/// <remarks>
/// Sends one request at a time and waits for the response. After a protocol violation, no further requests are sent.
/// </remarks>
internal sealed class LongLivedMachine(IProgramHost host, ExternalEnvelope? envelope = null)
    : IStateMachine,
        IDigest,
        IMachineStart,
        IMachineStop,
        IExternalMachine,
        IAsyncDisposable
{
    internal const int Protocol = 1;

    // Chunk size for restoring a snapshot, in bytes before encoding. Keeps lines short enough for any language's
    // library.
    private const int ChunkMax = 256 << 10;

    private IProgram? _program;
    private ExternalProgramException? _broken;

    public bool IsBroken => _broken is not null;

    // Outstanding responses to abandoned queries. They must be drained before the next request.
    private int _outstandingResponses;
    private bool _hasSnapshots;
    private bool _hasDigests;

    public async ValueTask StartAsync(MachineContext context)
    {
        _program = host.Start();
        using JsonDocument hello = await RequestAsync("hello", json =>
        {
            json.WriteNumber("protocol", Protocol);
            json.WriteString("cluster", context.Cluster.ToString());
            json.WriteString("node", context.Node.ToString());
            json.WriteNumber("group", context.Group.Value);
        });
        if (
            !hello.RootElement.TryGetProperty("protocol", out JsonElement version)
            || !version.TryGetInt32(out int protocol)
            || protocol != Protocol
        )
        {
            throw ProtocolViolation(
                $"the response to a hello request must specify protocol {Protocol}, but was {hello.RootElement}"
            );
        }

        _hasSnapshots = IsTrue(hello.RootElement, "snapshot");
        _hasDigests = IsTrue(hello.RootElement, "digest");
    }

    public async ValueTask ApplyAsync(CommandBatch batch)
    {
        if (envelope is null)
        {
            await SendCommandsAsync(batch);
            return;
        }

        // Reject commands that aren't meant for the program, and pass on the others in order.
        var inner = new CommandBatch();
        var positions = new List<int>();
        for (int i = 0; i < batch.Count; i++)
        {
            if (envelope.ReadCommand(batch[i]) is { } command)
            {
                inner.Add(command, batch.At(i));
                positions.Add(i);
            }
            else
            {
                batch.Answer(i, ExternalEnvelope.NotForPrograms.Encode());
            }
        }

        if (inner.Count > 0)
        {
            await SendCommandsAsync(inner);
        }

        for (int i = 0; i < inner.Count; i++)
        {
            batch.Answer(positions[i], inner.AnswerAt(i));
        }
    }

    private async ValueTask SendCommandsAsync(CommandBatch batch)
    {
        using JsonDocument reply = await RequestAsync("apply", json =>
        {
            json.WriteStartArray("commands");
            for (int i = 0; i < batch.Count; i++)
            {
                AppliedAt at = batch.At(i);
                json.WriteStartObject();
                json.WriteNumber("index", at.Index.Value);
                json.WriteNumber("time", (at.Time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond);
                json.WriteString("seed", at.Seed.ToString(System.Globalization.CultureInfo.InvariantCulture));
                ExternalText.Write(json, "data", batch[i].Span);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        });
        JsonElement answers = Property(reply, "answers", JsonValueKind.Array);
        if (answers.GetArrayLength() != batch.Count)
        {
            throw ProtocolViolation(
                $"the program was sent {batch.Count} commands, but returned {answers.GetArrayLength()} results "
                    + "in \"answers\""
            );
        }

        for (int i = 0; i < batch.Count; i++)
        {
            batch.Answer(i, AnswerIn(answers[i]).Encode());
        }
    }

    public async ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation)
    {
        if ((envelope is null ? query : envelope.ReadQuery(query)) is not { } data)
        {
            return ExternalEnvelope.NotForPrograms.Encode();
        }

        using JsonDocument reply = await RequestAsync(
            "query",
            json => ExternalText.Write(json, "data", data.Span),
            isQuery: true,
            cancellation
        );
        return AnswerIn(reply.RootElement.TryGetProperty("answer", out JsonElement answer) ? answer : reply.RootElement)
            .Encode();
    }

    public async ValueTask<IStateImage> CaptureAsync()
    {
        if (!_hasSnapshots)
        {
            throw new NotSupportedException(
                $"{host} does not support snapshots (according to its hello response), so the log is never compacted."
            );
        }

        var content = new MemoryStream();
        content.WriteByte(0);
        bool? isText = null;
        string request = "snapshot";
        for (bool isEnd = false; !isEnd; request = "")
        {
            using JsonDocument reply = await RequestAsync(request, static _ => { });
            if (
                !ExternalText.TryRead(reply.RootElement, "chunk", out byte[] chunk, out bool isChunkText)
                || isText == !isChunkText
            )
            {
                throw ProtocolViolation(
                    "a snapshot response must contain a chunk in the same encoding as the earlier chunks, but was "
                        + $"{Shorten(reply)}"
                );
            }

            isText = isChunkText;
            Append(content, chunk);
            isEnd = IsTrue(reply.RootElement, "end");
        }

        content.GetBuffer()[0] = isText == true ? (byte)1 : (byte)0;
        return new Image(content);
    }

    public async ValueTask RestoreAsync(Stream image)
    {
        using var content = new MemoryStream();
        await image.CopyToAsync(content, CancellationToken.None);
        ReadOnlyMemory<byte> rest = content.GetBuffer().AsMemory(0, checked((int)content.Length));
        if (rest.IsEmpty || rest.Span[0] > 1)
        {
            throw new ExternalProgramException(
                "The snapshot cannot be restored, because it was written by a different kind of state machine."
            );
        }

        bool isText = rest.Span[0] == 1;
        rest = rest[1..];
        while (true)
        {
            int length = isText ? ExternalText.LengthOfText(rest.Span, ChunkMax) : Math.Min(rest.Length, ChunkMax);
            ReadOnlyMemory<byte> chunk = rest[..length];
            rest = rest[length..];
            bool isEnd = rest.IsEmpty;
            using JsonDocument reply = await RequestAsync("restore", json =>
            {
                ExternalText.Write(json, "chunk", chunk.Span, isText);
                json.WriteBoolean("end", isEnd);
            });
            if (!IsTrue(reply.RootElement, "ok"))
            {
                throw ProtocolViolation(
                    $"the response to a restore request must contain \"ok\": true, but was {Shorten(reply)}"
                );
            }

            if (isEnd)
            {
                return;
            }
        }
    }

    public async ValueTask<IStateDigest?> BeginDigestAsync()
    {
        if (!_hasDigests)
        {
            return null;
        }

        using JsonDocument reply = await RequestAsync("digest", static _ => { });
        return StateDigest.Of(
            StateDigest.Of(Encoding.UTF8.GetBytes(Property(reply, "digest", JsonValueKind.String).GetString()!))
        );
    }

    public void Abandon() => _program?.Kill();

    public ValueTask DisposeAsync() => _program?.DisposeAsync() ?? default;

    public override string ToString() => $"{host}";

    // An empty operation reads the next line of the previous response.
    private async ValueTask<JsonDocument> RequestAsync(
        string operation,
        Action<Utf8JsonWriter> write,
        bool isQuery = false,
        CancellationToken cancellation = default
    )
    {
        if (_broken is { } broken)
        {
            throw broken;
        }

        bool isSent = false;
        try
        {
            for (; _outstandingResponses > 0; _outstandingResponses--)
            {
                await _program!.ReadLineAsync(cancellation);
            }

            if (operation.Length > 0)
            {
                await _program!.WriteAsync(Line(operation, write));
            }

            isSent = true;
            ReadOnlyMemory<byte> line = await _program!.ReadLineAsync(cancellation);
            JsonDocument reply = Parse(line);
            if (reply.RootElement.TryGetProperty("fatal", out JsonElement fatal))
            {
                throw ProtocolViolation($"the program reported a fatal error: {fatal}");
            }

            return reply;
        }
        catch (Exception exception)
            when (isQuery && exception is OperationCanceledException or ExternalProgramException { IsLate: true })
        {
            // A query changes no state, so only the query's caller fails. The next request must still wait for the late
            // response.
            _outstandingResponses += isSent ? 1 : 0;
            throw;
        }
        catch (ExternalProgramException failure)
        {
            // The outcome is unknown, and the program's next output may belong to this request.
            _broken = failure;
            throw;
        }
    }

    private static ReadOnlyMemory<byte> Line(string operation, Action<Utf8JsonWriter> write)
    {
        var line = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(line, ExternalText.Plain))
        {
            json.WriteStartObject();
            json.WriteString("op", operation);
            write(json);
            json.WriteEndObject();
        }

        line.Write("\n"u8);
        return line.WrittenMemory;
    }

    private JsonDocument Parse(ReadOnlyMemory<byte> line)
    {
        JsonDocument document;
        try
        {
            // Copy the line, because the next read reuses the buffer.
            document = JsonDocument.Parse(line.ToArray());
        }
        catch (JsonException malformed)
        {
            throw ProtocolViolation(
                $"the program wrote a line that is not valid JSON: {Shorten(Encoding.UTF8.GetString(line.Span))} "
                    + $"({malformed.Message})"
            );
        }

        return document.RootElement.ValueKind == JsonValueKind.Object
            ? document
            : throw ProtocolViolation($"the program wrote a line that is not a JSON object: {Shorten(document)}");
    }

    private JsonElement Property(JsonDocument reply, string name, JsonValueKind kind) =>
        reply.RootElement.TryGetProperty(name, out JsonElement value) && value.ValueKind == kind
            ? value
            : throw ProtocolViolation(
                $"the response must have a property \"{name}\" of type {kind}, but was {Shorten(reply)}"
            );

    private ExternalAnswer AnswerIn(JsonElement answer)
    {
        if (answer.ValueKind == JsonValueKind.String)
        {
            return new ExternalAnswer(0, Encoding.UTF8.GetBytes(answer.GetString()!));
        }

        if (answer.ValueKind == JsonValueKind.Object)
        {
            if (answer.TryGetProperty("error", out JsonElement error) && error.ValueKind == JsonValueKind.String)
            {
                return ExternalAnswer.Refusal(1, error.GetString()!);
            }

            if (ExternalText.TryRead(answer, "", out byte[] bytes, out _))
            {
                return new ExternalAnswer(0, bytes);
            }
        }

        throw ProtocolViolation(
            "a result must be a string or an object with \"base64\" or \"error\", but was "
                + $"{Shorten(answer.GetRawText())}"
        );
    }

    private ExternalProgramException ProtocolViolation(string details) =>
        _broken = new ExternalProgramException($"{host} violated the protocol: {details}.");

    // A MemoryStream never blocks, so write synchronously.
    private static void Append(MemoryStream content, byte[] chunk) => content.Write(chunk);

    private static bool IsTrue(JsonElement element, string name) =>
        element.TryGetProperty(name, out JsonElement value) && value.ValueKind == JsonValueKind.True;

    private static string Shorten(JsonDocument reply) => Shorten(reply.RootElement.GetRawText());

    private static string Shorten(string text) => text.Length <= 200 ? text : $"{text[..200]}…";

    private sealed class Image(MemoryStream content) : IStateImage
    {
        public async ValueTask WriteAsync(Stream image, CancellationToken cancellation) =>
            await image.WriteAsync(content.GetBuffer().AsMemory(0, (int)content.Length), cancellation);

        public void Dispose() => content.Dispose();
    }
}

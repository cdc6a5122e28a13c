using System.Buffers.Binary;
using System.Net;
using System.Text;
using Graft.Sqlite;
using Graft.Testing;
using static Graft.Testing.ExtremeText;

namespace Graft.Server.Tests;

/// <summary>Deep, long and extreme requests get a result or a typed error, and never an internal one.</summary>
public sealed class ExtremeRequestTests
{
    private const string Statement = """ "stmt":{"sql":"SELECT 1"} """;

    private static readonly string[] HranaFrames =
    [
        """{"requests":[{"type":"batch","batch":{"steps":[{""" + Statement + ""","condition":§}]}}]}""",
        """{"batch":{"steps":[{""" + Statement + ""","condition":§}]}}""",
        """{"requests":[{"type":"execute","stmt":{"sql":"SELECT ?¤","args":[§]}}]}""",
        """{"requests":[{"type":"execute","stmt":{"sql_id":¤,"named_args":[{"name":"a","value":§}]}}]}""",
        """{"type":"request","request_id":¤,"request":{"type":"fetch_cursor","max_count":¤,"x":§}}""",
    ];

    private static readonly string[] HranaFragments =
    [
        """{"type":"not","cond":§}""",
        """{"type":"and","conds":[§]}""",
        """{"type":"or","conds":[§,{"type":"ok"}]}""",
        """{"type":"null"},""",
        "[§]",
        """{"x":§}""",
    ];

    private static readonly string[] HranaAtoms =
    [
        """{"type":"ok","step":¤}""",
        """{"type":"is_autocommit"}""",
        """{"type":"integer","value":"¤"}""",
        """{"type":"float","value":¤}""",
        """{"type":"blob","base64":"¤="}""",
        """{"type":"text","value":"\ud800"}""",
    ];

    private static readonly ulong[] Varints =
    [
        0,
        1,
        3,
        int.MaxValue,
        1UL << 31,
        uint.MaxValue,
        1UL << 63,
        ulong.MaxValue,
    ];

    private static CancellationToken Bound => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Tier", "All")]
    public void Generated_hrana_messages_are_read_or_rejected()
    {
        foreach (int seed in Seeds(500))
        {
            var draws = new ExtremeText(seed);
            IHranaReader reader = seed % 2 == 0 ? new HranaJsonReader() : new HranaProtobufReader();
            byte[] body = seed % 2 == 0 ? HranaJson(draws) : HranaProtobuf(draws);
            using var room = new RequestMemoryLease(new MemoryBudget(1 << 28), "test");

            Exception?[] thrown =
            [
                Record.Exception(() => Evaluate(reader.ReadPipeline(body, room))),
                Record.Exception(() => Evaluate(reader.ReadCursor(body, room))),
                Record.Exception(() => reader.ReadMessage(body, room)),
            ];

            Assert.All(thrown, one => Assert.True(one is null or HranaException, $"seed {seed}: {one}"));
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Generated_requests_never_cause_an_internal_error()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        using var client = new HttpClient { BaseAddress = new Uri($"http://{server.Server.Address}") };
        foreach (int seed in Seeds(200))
        {
            using HttpRequestMessage request = RequestOf(new ExtremeText(seed));

            using HttpResponseMessage response = await client.SendAsync(request, Bound);

            // 2 and 13 are gRPC's UNKNOWN and INTERNAL.
            string body = await response.Content.ReadAsStringAsync(Bound);
            string? status = response
                .TrailingHeaders.Concat(response.Headers)
                .FirstOrDefault(static header => header.Key == "grpc-status")
                .Value?.Single();
            Assert.True(
                response.StatusCode != HttpStatusCode.InternalServerError && status is not ("2" or "13"),
                $"seed {seed}: {request.RequestUri}: {status} {body}"
            );
        }

        Assert.Null(server.Server.Node.Group().Halted);
    }

    [Fact]
    public void Named_arguments_without_a_value_count_against_the_memory_limit()
    {
        byte[] arguments = [.. Enumerable.Repeat(Field(4, []), 20_000).SelectMany(static field => field)];
        using var room = new RequestMemoryLease(new MemoryBudget(1 << 20), "test");

        Assert.Throws<RequestRefusedException>(() =>
            new HranaProtobufReader().ReadPipeline(Field(2, Field(2, Field(1, arguments))), room)
        );
    }

    [Fact]
    public void A_high_parameter_number_does_not_size_an_allocation()
    {
        var statement = new HranaStatement(new HranaText("SELECT ?32766"u8.ToArray(), null), [SqlValue.Null], [], true);
        Assert.Throws<HranaException>(() => StatementBinder.Bind(statement, out _));

        long before = GC.GetAllocatedBytesForCurrentThread();
        HranaException missing = Assert.Throws<HranaException>(() => StatementBinder.Bind(statement, out _));

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 100_000);
        Assert.Equal("missing argument for parameter 2", missing.Message);
    }

    private static HttpRequestMessage RequestOf(ExtremeText draws)
    {
        switch (draws.Random.Next(6))
        {
            case 0:
                return Post(
                    draws.Pick(["/v1/batch", "/v2/pipeline", "/v3/cursor", "/v3-graft/pipeline", "/v3-graft/cursor"]),
                    HranaJson(draws)
                );
            case 1:
                return Post("/v3-protobuf/pipeline", HranaProtobuf(draws), "application/x-protobuf");
            case 2:
                byte[] call = [0, 0, 0, 0, 0, .. Damaged(draws, Protobuf(draws, depth: 3))];
                BinaryPrimitives.WriteInt32BigEndian(call.AsSpan(1), draws.Random.Next(8) == 0 ? -1 : call.Length - 5);
                string method = draws.Pick(["OpenSession", "Write", "Resolve", "Read", "GetStatus"]);
                HttpRequestMessage request = Post($"/graft.v1.Group/{method}", call, "application/grpc");
                request.Version = HttpVersion.Version20;
                request.VersionPolicy = HttpVersionPolicy.RequestVersionExact;
                request.Headers.Add("grpc-timeout", draws.Pick(["99999999H", "200m", "1n", "0S"]));
                return request;
            case 3:
                string members = draws.Draw(
                    ["""{"name":§}""", """{"id":§}""", """{"lifetime":§}""", "§"],
                    ["[§]", """{"a":§}"""],
                    ["¤", "\"¤\"", "\"¤h\"", "\"\\ud800\"", "null"],
                    5_000
                );
                return Post(
                    "/api/v1/" + draws.Pick(["members", "leader", "sessions", "transactions/commit"]),
                    Encoding.UTF8.GetBytes(members)
                );
            default:
                string statements = draws.Draw(
                    ["""[["SELECT ?",§]]""", """[["SELECT :a",{"a":§}]]""", "[§]", "§"],
                    ["[§]", """{"a":§}""", "¤,", "\"SELECT 1\",", """{"$integer":"¤"},"""],
                    ["¤", "\"x'¤'\"", "\"\\ud800\"", """{"$expected_rows":¤}""", """{"$real":"¤"}""", "[¤]"],
                    1_000
                );
                string parameter = draws.Numbered(
                    draws.Pick([
                        "timeout=¤s",
                        "db_timeout=¤s",
                        "level=none&freshness=¤s",
                        "linearizable_timeout=¤s",
                        "retries=¤",
                        "step_budget=¤",
                        "max_rows=¤",
                        "max_bytes=¤",
                        "min_index=¤&timeout=1ms",
                        "queue&wait&timeout=¤s",
                    ])
                );
                return Post(
                    $"/db/{draws.Pick(["execute", "query", "request"])}?{parameter}",
                    Encoding.UTF8.GetBytes(statements)
                );
        }
    }

    private static HttpRequestMessage Post(string path, byte[] body, string type = "application/json") =>
        new(HttpMethod.Post, path) { Content = new ByteArrayContent(body) { Headers = { ContentType = new(type) } } };

    private static void Evaluate(HranaPipeline pipeline)
    {
        foreach (HranaStep step in pipeline.Requests.SelectMany(static request => request.Steps))
        {
            step.Condition?.Holds([true, false, null], isAutocommit: true);
        }
    }

    private static byte[] HranaJson(ExtremeText draws) =>
        Encoding.UTF8.GetBytes(draws.Draw(HranaFrames, HranaFragments, HranaAtoms, countMax: 5_000));

    // A batch with one step whose condition is nested, or arbitrary fields.
    private static byte[] HranaProtobuf(ExtremeText draws)
    {
        byte[] condition = [1 << 3, .. Varint(draws.Pick(Varints))];
        for (int depth = draws.Count(3_000); depth > 0; depth--)
        {
            condition = draws.Random.Next(3, 6) is > 3 and var list
                ? Field(list, Field(1, condition))
                : Field(3, condition);
        }

        byte[] step = [.. Field(1, condition), .. Field(2, Field(1, [.. "SELECT 1"u8]))];
        return Damaged(
            draws,
            draws.Random.Next(2) == 0 ? Protobuf(draws, depth: 6) : Field(2, Field(3, Field(1, Field(1, step))))
        );
    }

    private static byte[] Protobuf(ExtremeText draws, int depth) =>
        [
            .. Enumerable
                .Range(0, draws.Random.Next(4))
                .SelectMany(_ =>
                    depth > 0 && draws.Random.Next(2) == 0
                        ? Field(draws.Random.Next(1, 5), Protobuf(draws, depth - 1))
                        : [(byte)(draws.Random.Next(1, 6) << 3), .. Varint(draws.Pick(Varints))]
                ),
        ];

    private static byte[] Damaged(ExtremeText draws, byte[] message)
    {
        int at = draws.Random.Next(message.Length + 1);
        return draws.Random.Next(6) switch
        {
            0 => message[..at],
            1 => [.. message[..at], .. Varint(draws.Pick(Varints)), .. message[at..]],
            _ => message,
        };
    }

    private static byte[] Field(int number, byte[] content) =>
        [(byte)((number << 3) | 2), .. Varint((ulong)content.Length), .. content];

    private static byte[] Varint(ulong value) =>
        value < 0x80 ? [(byte)value] : [(byte)((value & 0x7F) | 0x80), .. Varint(value >> 7)];
}

using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Parses Hrana requests in protobuf. Field numbers are from HRANA_3_SPEC.md. Unknown fields are ignored.
/// </summary>
internal sealed class HranaProtobufReader : IHranaReader
{
    private const int DepthMax = 64;

    public HranaPipeline ReadPipeline(ReadOnlyMemory<byte> body, RequestMemoryLease room)
    {
        string? baton = null;
        List<HranaRequest> requests = [];
        var fields = new ProtobufFields(body);
        while (fields.Read())
        {
            switch (fields.Field)
            {
                case 1:
                    baton = fields.String();
                    break;
                case 2:
                    requests.Add(ReadRequest(fields.Message(), isSocket: false, room));
                    break;
                default:
                    break;
            }
        }

        return new HranaPipeline(baton, requests);
    }

    public HranaPipeline ReadCursor(ReadOnlyMemory<byte> body, RequestMemoryLease room)
    {
        string? baton = null;
        IReadOnlyList<HranaStep> steps = [];
        var fields = new ProtobufFields(body);
        while (fields.Read())
        {
            switch (fields.Field)
            {
                case 1:
                    baton = fields.String();
                    break;
                case 2:
                    steps = ReadBatch(fields.Message(), room);
                    break;
                default:
                    break;
            }
        }

        return new HranaPipeline(baton, [new HranaRequest(HranaKind.Batch) { Steps = steps }]);
    }

    public HranaMessage ReadMessage(ReadOnlyMemory<byte> body, RequestMemoryLease room)
    {
        HranaMessage? message = null;
        var fields = new ProtobufFields(body);
        while (fields.Read())
        {
            message = fields.Field switch
            {
                1 => new HranaMessage(0, null, ReadToken(fields.Message())),
                2 => new HranaMessage(ReadId(fields.Message()), ReadRequest(fields.Message(), isSocket: true, room)),
                _ => message,
            };
        }

        return message ?? throw ProtobufFields.Malformed("the message must be a hello or a request");
    }

    private static string? ReadToken(ProtobufFields fields)
    {
        string? token = null;
        while (fields.Read())
        {
            token = fields.Field == 1 ? fields.String() : token;
        }

        return token;
    }

    private static int ReadId(ProtobufFields fields)
    {
        int id = 0;
        while (fields.Read())
        {
            id = fields.Field == 1 ? fields.Int32() : id;
        }

        return id;
    }

    private static HranaRequest ReadRequest(ProtobufFields fields, bool isSocket, RequestMemoryLease lease)
    {
        lease.CountValue();
        HranaRequest? request = null;
        while (fields.Read())
        {
            HranaKind kind = HranaNames.KindOf(fields.Field, isSocket);
            if (kind != HranaKind.None)
            {
                request = ReadBody(kind, fields.Message(), isSocket, lease);
            }
        }

        return request ?? throw ProtobufFields.Malformed("the request type is missing or unknown");
    }

    private static HranaRequest ReadBody(HranaKind kind, ProtobufFields fields, bool isSocket, RequestMemoryLease lease)
    {
        var request = new HranaRequest(kind);

        // Over WebSocket, the first field of most requests is the stream id.
        bool hasStream =
            isSocket
            && kind is not (HranaKind.CloseCursor or HranaKind.FetchCursor or HranaKind.StoreSql or HranaKind.CloseSql);
        while (fields.Read())
        {
            int field = fields.Field - (hasStream ? 1 : 0);
            request = (kind, field) switch
            {
                (_, 0) => request with { StreamId = fields.Int32() },
                (HranaKind.Execute, 1) => request with { Statement = ReadStatement(fields.Message(), lease) },
                (HranaKind.Batch, 1) or (HranaKind.OpenCursor, 2) => request with
                {
                    Steps = ReadBatch(fields.Message(), lease),
                },
                (HranaKind.OpenCursor or HranaKind.CloseCursor or HranaKind.FetchCursor, 1) => request with
                {
                    CursorId = fields.Int32(),
                },
                (HranaKind.FetchCursor, 2) => request with
                {
                    EntriesMax = (long)Math.Min(fields.UInt64(), uint.MaxValue),
                },
                (HranaKind.Sequence or HranaKind.Describe, 1) or (HranaKind.StoreSql, 2) => request with
                {
                    Text = request.Text with { Sql = fields.Text() },
                },
                (HranaKind.Sequence or HranaKind.Describe, 2) or (HranaKind.StoreSql or HranaKind.CloseSql, 1) =>
                    request with
                    {
                        Text = request.Text with { Id = fields.Int32() },
                    },
                _ => request,
            };
        }

        // Protobuf omits fields that are zero or empty.
        return kind switch
        {
            HranaKind.Execute when request.Statement is null => throw ProtobufFields.Malformed(
                "an execute request must contain the field 'stmt'"
            ),
            HranaKind.StoreSql or HranaKind.CloseSql => request with
            {
                Text = new HranaText(request.Text.Sql ?? ReadOnlyMemory<byte>.Empty, request.Text.Id ?? 0),
            },
            _ => request,
        };
    }

    private static List<HranaStep> ReadBatch(ProtobufFields fields, RequestMemoryLease lease)
    {
        List<HranaStep> steps = [];
        while (fields.Read())
        {
            if (fields.Field == 1)
            {
                steps.Add(ReadStep(fields.Message(), lease));
            }
        }

        return steps;
    }

    private static HranaStep ReadStep(ProtobufFields fields, RequestMemoryLease lease)
    {
        HranaCondition? condition = null;
        HranaStatement? statement = null;
        while (fields.Read())
        {
            switch (fields.Field)
            {
                case 1:
                    condition = ReadCondition(fields.Message(), lease, 0);
                    break;
                case 2:
                    statement = ReadStatement(fields.Message(), lease);
                    break;
                default:
                    break;
            }
        }

        return new HranaStep(
            condition,
            statement ?? throw ProtobufFields.Malformed("a batch step must contain the field 'stmt'")
        );
    }

    private static HranaCondition ReadCondition(ProtobufFields fields, RequestMemoryLease lease, int depth)
    {
        lease.CountValue();
        if (depth > DepthMax)
        {
            throw ProtobufFields.Malformed("a condition is nested too deeply");
        }

        HranaCondition? condition = null;
        while (fields.Read())
        {
            condition = fields.Field switch
            {
                1 => new HranaCondition.Ok((long)Math.Min(fields.UInt64(), uint.MaxValue)),
                2 => new HranaCondition.Error((long)Math.Min(fields.UInt64(), uint.MaxValue)),
                3 => new HranaCondition.Not(ReadCondition(fields.Message(), lease, depth + 1)),
                4 => new HranaCondition.And(ReadConditions(fields.Message(), lease, depth + 1)),
                5 => new HranaCondition.Or(ReadConditions(fields.Message(), lease, depth + 1)),
                6 => new HranaCondition.IsAutocommit(),
                _ => condition,
            };
        }

        return condition ?? throw ProtobufFields.Malformed("the condition type is missing or unknown");
    }

    private static List<HranaCondition> ReadConditions(ProtobufFields fields, RequestMemoryLease lease, int depth)
    {
        List<HranaCondition> conditions = [];
        while (fields.Read())
        {
            if (fields.Field == 1)
            {
                conditions.Add(ReadCondition(fields.Message(), lease, depth));
            }
        }

        return conditions;
    }

    private static HranaStatement ReadStatement(ProtobufFields fields, RequestMemoryLease lease)
    {
        lease.CountValue();
        var text = default(HranaText);
        List<SqlValue> positional = [];
        List<(string, SqlValue)> named = [];
        bool wantsRows = true;
        while (fields.Read())
        {
            switch (fields.Field)
            {
                case 1:
                    text = text with { Sql = fields.Text() };
                    break;
                case 2:
                    text = text with { Id = fields.Int32() };
                    break;
                case 3:
                    positional.Add(ReadValue(fields.Message(), lease));
                    break;
                case 4:
                    named.Add(ReadNamed(fields.Message(), lease));
                    break;
                case 5:
                    wantsRows = fields.Bool();
                    break;
                default:
                    break;
            }
        }

        return new HranaStatement(text, positional, named, wantsRows);
    }

    private static (string Name, SqlValue Value) ReadNamed(ProtobufFields fields, RequestMemoryLease lease)
    {
        lease.CountValue();
        string name = "";
        SqlValue value = SqlValue.Null;
        while (fields.Read())
        {
            switch (fields.Field)
            {
                case 1:
                    name = fields.String();
                    break;
                case 2:
                    value = ReadValue(fields.Message(), lease);
                    break;
                default:
                    break;
            }
        }

        return (name, value);
    }

    private static SqlValue ReadValue(ProtobufFields fields, RequestMemoryLease lease)
    {
        lease.CountValue();
        SqlValue? value = null;
        while (fields.Read())
        {
            value = fields.Field switch
            {
                1 => SqlValue.Null,
                2 => SqlValue.FromInteger(fields.SInt64()),
                3 => SqlValue.FromReal(fields.Double()),
                4 => SqlValue.FromText(fields.Text()),
                5 => SqlValue.FromBlob(fields.Bytes()),
                _ => value,
            };
        }

        return value ?? throw ProtobufFields.Malformed("the value type is missing or unknown");
    }
}

using System.Text;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>Tests Hrana's protobuf encoding, byte for byte on short messages.</summary>
public sealed class HranaProtobufTests
{
    /// <summary>
    /// The bytes are libSQL's client's encoding of <c>{baton: "b", requests: [{execute: "SELECT ?", args [-1, 0.5,
    /// "x"]}, close]}</c>.
    /// </summary>
    [Fact]
    public void A_pipeline_is_read()
    {
        byte[] body = Convert.FromHexString(
            "0A0162"
                + "1224"
                + "1222"
                + "0A20"
                + "0A0853454C454354203F"
                + "1A021001"
                + "1A0919000000000000E03F"
                + "1A03220178"
                + "2800"
                + "1202"
                + "0A00"
        );
        using var room = new RequestMemoryLease(new MemoryBudget(1 << 20), "");

        HranaPipeline pipeline = new HranaProtobufReader().ReadPipeline(body, room);

        Assert.Equal("b", pipeline.Baton);
        Assert.Equal(
            [HranaKind.Execute, HranaKind.CloseStream],
            pipeline.Requests.Select(static request => request.Kind)
        );
        HranaStatement statement = pipeline.Requests[0].Statement!;
        Assert.Equal("SELECT ?", Encoding.UTF8.GetString(statement.Text.Sql!.Value.Span));
        Assert.Equal([SqlValue.FromInteger(-1), SqlValue.FromReal(0.5), SqlValue.FromText("x")], statement.Positional);
        Assert.False(statement.WantsRows);
    }

    [Theory]
    [InlineData("0A05")]
    [InlineData("FFFFFFFFFFFFFFFFFFFFFFFF")]
    [InlineData("0B")]
    [InlineData("1202" + "7A00")]
    public void Malformed_protobuf_is_rejected(string hex)
    {
        using var room = new RequestMemoryLease(new MemoryBudget(1 << 20), "");

        Assert.Throws<HranaException>(() => new HranaProtobufReader().ReadPipeline(Convert.FromHexString(hex), room));
    }

    /// <summary>A message length is always encoded in five bytes, whatever its value.</summary>
    [Fact]
    public async Task A_result_is_written()
    {
        using var output = new PooledBufferWriter();
        var writer = new HranaProtobufWriter(output, isSocket: true);
        var rows = new SqlRows(
            0,
            [new SqlColumn("a", "", "")],
            new[] { SqlValue.FromInteger(-2), SqlValue.Null },
            0,
            0
        );

        writer.WriteOutcome(HranaKind.Execute, StepOutcome.Of(rows, wantsRows: true), 5);

        // response_ok { request_id: 5, execute { result { cols { name }, rows { integer }, rows { null },
        // affected_row_count } } }
        Assert.Equal(
            "1AAD80808000"
                + "0805"
                + "22A580808000"
                + "0A9F80808000"
                + "0A8380808000"
                + "0A0161"
                + "128480808000"
                + "0A021003"
                + "128480808000"
                + "0A020A00"
                + "1800",
            await HexOfAsync(output)
        );
    }

    private static async Task<string> HexOfAsync(PooledBufferWriter output)
    {
        var hex = new StringBuilder();
        await output.SendAsync(
            (piece, _) =>
            {
                hex.Append(Convert.ToHexString(piece.Span));
                return ValueTask.CompletedTask;
            }
        );
        return hex.ToString();
    }
}

using System.Text.Json;
using System.Text.Json.Serialization;
using Graft.Simulation.Nodes;

namespace Graft.Simulation.Tests;

public sealed partial class ReleaseContractTests
{
    private static readonly ReleaseContract Released = ReleaseContract.Parse(ReleaseContract.Of<Order>().ToString());

    internal enum Speed
    {
        Standard,
        Express,
    }

    internal enum InsertedSpeed
    {
        Standard,
        Priority,
        Express,
    }

    [Fact]
    public void A_stored_contract_equals_the_types_also_with_other_line_endings_or_generated_metadata()
    {
        string text = ReleaseContract.Of<Order>().ToString();

        Assert.Equal(text, ReleaseContract.Parse(text.ReplaceLineEndings("\r\n")).ToString());
        Assert.Equal(text, ReleaseContract.Of(OrderContext.Default.Order).ToString());
    }

    [Fact]
    public void A_wider_number_and_an_optional_property_pass() =>
        Assert.Null(Record.Exception(static () => ReleaseContract.Of<Extended>().VerifyUpgradeFrom(Released)));

    [Fact]
    public void Every_incompatible_change_is_named_with_its_remedy()
    {
        string message = Assert
            .Throws<CheckFailedException>(static () => ReleaseContract.Of<Broken>().VerifyUpgradeFrom(Released))
            .Message;

        Assert.All((string[])["'Express'", "add new members at the end", "'count'", "[JsonPropertyName]"], part =>
            Assert.Contains(part, message, StringComparison.Ordinal)
        );
    }

    [Theory]
    [InlineData("")]
    [InlineData("{}")]
    public void A_file_that_is_no_contract_is_rejected(string text) =>
        Assert.Throws<FormatException>(() => ReleaseContract.Parse(text));

    internal sealed record Order(int Count, Speed Speed);

    internal sealed record Extended(long Count, Speed Speed, string? Note = null);

    internal sealed record Broken(InsertedSpeed Speed, int Quantity = 0);

    [JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
    [JsonSerializable(typeof(Order))]
    internal sealed partial class OrderContext : JsonSerializerContext;
}

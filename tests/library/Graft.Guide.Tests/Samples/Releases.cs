using System.Text.Json.Serialization;

namespace Graft.Guide.Tests;

// ReleasePairTests in Graft.Tests rolls these releases out and back.
internal static class Release1
{
    internal sealed record Order(int Count, Shipping Shipping, string Note);

    internal enum Shipping
    {
        Standard,
        Express,
    }
}

internal static class Release2
{
    // Release 1 had: record Order(int Count, Shipping Shipping, string Note).
    [JsonDerivedType(typeof(Cancel), "cancel")]
    internal record Order(long Count, Shipping Shipping, string Note = "", bool IsGift = false);

    internal sealed record Cancel(string Id) : Order(0, default);

    internal enum Shipping
    {
        Standard,
        Express,
        Pickup,
    }
}

internal static class Release3
{
    // Release 3 removes Note, and renames Count.
    [JsonDerivedType(typeof(Cancel), "cancel")]
    [GraftRemoved("note")]
    internal record Order([property: JsonPropertyName("count")] long Units, Shipping Shipping, bool IsGift = false);

    internal sealed record Cancel(string Id) : Order(0, default);

    internal enum Shipping
    {
        Standard,
        Express,
        Pickup,
    }
}

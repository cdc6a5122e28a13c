using Microsoft.AspNetCore.Http;

namespace Graft.Server.Tests;

public sealed class TraceParentTests
{
    private const string Trace = "4bf92f3577b34da6a3ce929d0e0e4736";

    [Theory]
    [InlineData("00", "", Trace)]
    [InlineData("cc", "", Trace)]
    [InlineData("cc", "-new-fields", Trace)]
    [InlineData("cc", "0", null)]
    [InlineData("00", "-new-fields", null)]
    [InlineData("ff", "-new-fields", null)]
    public void Only_a_later_version_may_append_fields(string version, string suffix, string? expected)
    {
        var headers = new HeaderDictionary { ["traceparent"] = $"{version}-{Trace}-00f067aa0ba902b7-01{suffix}" };

        Assert.Equal(expected, RequestTelemetry.ParentOf(headers)?.TraceId.ToHexString());
    }
}

namespace Graft.Server.Tests;

public sealed class ErrorAdviceTests
{
    [Fact]
    public async Task A_request_with_the_wrong_method_or_body_is_told_what_is_expected()
    {
        await using TestServer server = await TestServer.StartAsync();

        string method = await server.Client.GetAsync("/db/execute");
        string plain = await server.Client.PostAsync("/db/query", "SELECT 1");
        string wrapped = await server.Client.PostAsync("/db/query", """{"sql":"SELECT 1"}""");

        Assert.Equal("405 method GET is not allowed for /db/execute; use POST", method.TrimEnd());
        Assert.StartsWith("400 invalid JSON body: expected a JSON array", plain, StringComparison.Ordinal);
        Assert.StartsWith("400 invalid request: expected a JSON array", wrapped, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ann leads g1 in t2.", "ann leads in term 2.")]
    [InlineData("ann became a candidate for g1 in t3.", "ann became a candidate in term 3.")]
    [InlineData("Writes to g1 are rejected.", "Writes are rejected.")]
    [InlineData("ann, g1: Single copy.", "ann: Single copy.")]
    public void The_timeline_omits_the_group_and_spells_out_terms(string line, string expected) =>
        Assert.Equal(expected, TimelineLogger.Plain(line));
}

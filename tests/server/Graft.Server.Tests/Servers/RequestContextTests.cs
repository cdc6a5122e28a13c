using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Graft.Server.Tests;

public sealed class RequestContextTests
{
    /// <summary>
    /// A query may start after its client has disconnected. Memory reserved then would never be released.
    /// </summary>
    [Fact]
    public void A_completed_request_cannot_reserve_response_memory()
    {
        var answers = new MemoryBudget(1000, ofOneLeast: 1000);
        var exchange = new RequestContext(
            new DefaultHttpContext(),
            QueryParameters.Parse("", OptionTable.Default),
            new ServerOptions(),
            new MemoryBudget(1000),
            answers,
            new RequestPacer(1000, TimeProvider.System),
            spent: null
        );
        Assert.True(exchange.TryReserveResponse(100));

        exchange.Dispose();

        Assert.False(exchange.TryReserveResponse(100));
        Assert.True(answers.TryReserve("somebody", 1000));
    }

    /// <summary>
    /// A body piped into a request is often still being produced. By default the web server allows only 5 s.
    /// </summary>
    [Fact]
    public void The_body_pause_limit_also_applies_at_the_start_of_a_body()
    {
        var limits = new KestrelServerLimits();

        RequestLimits.Set(limits, 1000);

        Assert.True(limits.MinRequestBodyDataRate!.GracePeriod > RequestLimits.BodyPauseMax);
        var late = new Microsoft.AspNetCore.Http.BadHttpRequestException(
            "See MinRequestBodyDataRate.",
            StatusCodes.Status408RequestTimeout
        );
        Assert.Equal(
            "timed out reading the request body: the client sent data too slowly or stopped sending",
            Failures.Text(late)
        );
    }
}

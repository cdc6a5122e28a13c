using System.Globalization;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Writes and verifies data that uses the example's shared cache, settings and data protection keys.</summary>
/// <param name="customer">The HTTP client.</param>
/// <param name="urls">The URLs of the machines.</param>
internal sealed class BlocksShelf(HttpClient customer, string[] urls)
{
    // Number of most recent items to verify at the end.
    private const int Checked = 30;

    private readonly List<string> _baskets = [];
    private readonly List<(string Guest, string Receipt)> _receipts = [];
    private long _price;

    public override string ToString() => $"{_baskets.Count} baskets, {_receipts.Count} receipts, price {_price}";

    /// <summary>Writes items, rotating through the machines, until <c>closed</c> is canceled.</summary>
    internal async Task FillAsync(CancellationToken closed, CancellationToken cancellation)
    {
        for (int i = 1; !closed.IsCancellationRequested; i++)
        {
            string url = urls[i % urls.Length];
            string guest = i.ToString(CultureInfo.InvariantCulture);
            if (await TellAsync(url, $"baskets/{guest}?bread={guest}", cancellation) is not null)
            {
                _baskets.Add(guest);
            }

            if (await TellAsync(url, $"price?cents={guest}", cancellation) is not null)
            {
                _price = i;
            }

            if (await TellAsync(url, $"receipts?guest={guest}", cancellation) is { Length: > 0 } receipt)
            {
                _receipts.Add((guest, receipt));
            }

            await Task.Delay(50, cancellation);
        }
    }

    /// <summary>Reads the items back through other machines.</summary>
    internal async Task CheckAsync(CancellationToken cancellation)
    {
        Assert.True(_baskets.Count > 10 && _receipts.Count > 10 && _price > 10, $"Next to nothing was kept: {this}.");
        foreach (string guest in _baskets.TakeLast(Checked))
        {
            Assert.Equal(guest, await AskAsync(urls[0], $"baskets/{guest}", cancellation));
        }

        foreach ((string guest, string receipt) in _receipts.TakeLast(Checked))
        {
            Assert.Equal(guest, await AskAsync(urls[1], $"receipts/{receipt}", cancellation));
        }

        // A machine that was paused may still apply an earlier price update.
        string last = $"{_price + 1}";
        await Poll.UntilAsync(async () =>
            await TellAsync(urls[2], $"price?cents={last}", cancellation) is not null
            && await HoldsAsync(last, cancellation)
        );
    }

    private async Task<bool> HoldsAsync(string price, CancellationToken cancellation)
    {
        string[] seen = await Task.WhenAll(urls.Select(url => AskAsync(url, "price", cancellation)));
        return Array.TrueForAll(seen, each => each == price);
    }

    private Task<string> AskAsync(string url, string path, CancellationToken cancellation) =>
        customer.GetStringAsync(new Uri($"{url}/{path}"), cancellation);

    // Returns null if the machine is unreachable or rejects the request.
    private async Task<string?> TellAsync(string url, string path, CancellationToken cancellation)
    {
        try
        {
            using HttpResponseMessage answer = await customer.PostAsync(new Uri($"{url}/{path}"), null, cancellation);
            return answer.IsSuccessStatusCode ? await answer.Content.ReadAsStringAsync(cancellation) : null;
        }
        catch (Exception away)
            when (away is HttpRequestException or IOException
                || (away is OperationCanceledException && !cancellation.IsCancellationRequested)
            )
        {
            return null;
        }
    }
}

using Graft;
using Graft.Coordination;
using Graft.DataProtection;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Caching.Distributed;

// A bakery whose website runs on three machines. The books are kept in an external database, outside Graft.
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddGraft(builder.Configuration.GetSection("Graft"));
builder.Services.AddLeaderService<Oven>();
builder.Services.AddGraftLocks(static locks => locks.Lease = TimeSpan.FromSeconds(1));
builder.Services.AddReplicatedDictionary<string, long>("tickets");
builder.Services.AddGraftSchedule(schedule => schedule.Every<Till>(TimeSpan.FromSeconds(1), "till"));
builder.Services.AddGraftDistributedCache();
builder.Services.AddDataProtection().SetApplicationName("bakery").PersistKeysToGraft();
builder.AddGraftSettings();
builder.Services.AddSingleton(new Books(builder.Configuration["Books"] ?? "books.db"));
builder.Services.AddExceptionHandler<Failures>().AddProblemDetails();
WebApplication app = builder.Build();
app.UseExceptionHandler();

// A replicated counter gives each customer a unique ticket number.
app.MapPost("/tickets", (IReplicatedDictionary<string, long> tickets, CancellationToken cancellationToken) =>
    tickets.UpdateAsync("last", static last => last + 1, cancellation: cancellationToken)
);

app.MapGet("/tickets", async (IReplicatedDictionary<string, long> tickets, CancellationToken cancellationToken) =>
    (await tickets.GetAsync("last", cancellation: cancellationToken))?.Value ?? 0
);

// A distributed lock allows one order at a time for each cake, whichever node receives the order.
app.MapPost(
    "/cakes/{cake}",
    async (string cake, string guest, IGraftLocks locks, Books books, CancellationToken cancellationToken) =>
    {
        await using GraftLock held = await locks.AcquireAsync($"cake-{cake}", cancellationToken);
        return books.Write($"cake-{cake}", held.Fence, guest)
            ? Results.Ok(held.Fence.Value)
            : Results.Conflict("Another customer has taken over the lock on this cake.");
    }
);

// The distributed cache makes a basket available on all nodes, until the basket is evicted.
app.MapPost(
    "/baskets/{guest}",
    (string guest, string bread, IDistributedCache baskets, CancellationToken cancellationToken) =>
        baskets.SetStringAsync(guest, bread, cancellationToken)
);

app.MapGet("/baskets/{guest}", (string guest, IDistributedCache baskets, CancellationToken cancellationToken) =>
    baskets.GetStringAsync(guest, cancellationToken)
);

// A replicated setting: a price that is set on one node applies on all nodes.
app.MapPost("/price", (long cents, IGraftSettings settings, CancellationToken cancellationToken) =>
    settings.SetAsync("Price", $"{cents}", cancellationToken)
);

app.MapGet("/price", (IConfiguration settings) => settings.GetValue<long>("Price"));

// The nodes share their Data Protection keys, so any node can read a receipt that another node has protected.
app.MapPost("/receipts", (string guest, IDataProtectionProvider keys) =>
    keys.CreateProtector("receipt").Protect(guest)
);

app.MapGet("/receipts/{receipt}", (string receipt, IDataProtectionProvider keys) =>
    keys.CreateProtector("receipt").Unprotect(receipt)
);

app.MapGet("/books", (Books books) => books.Read());

app.MapGet("/jobs", (IGraftSchedule schedule, CancellationToken cancellationToken) =>
    schedule.ListAsync(cancellationToken)
);

// Data Protection delays the web server's startup until it has read its keys from the cluster. ASP.NET Core throws if
// the application is stopped during that wait.
CancellationToken stopping = app.Lifetime.ApplicationStopping;
try
{
    await app.RunAsync();
}
catch (OperationCanceledException) when (stopping.IsCancellationRequested)
{
    await Console.Error.WriteLineAsync("The bakery was stopped before it had started. The log above has the details.");
}

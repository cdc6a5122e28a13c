using Graft;
using Graft.Coordination;
using Graft.DataProtection;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Caching.Distributed;

// A bakery with a website on three machines. Its books are in a database that isn't Graft's.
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

// Each customer gets a number that nobody else has.
app.MapPost("/tickets", (IReplicatedDictionary<string, long> tickets, CancellationToken gone) =>
    tickets.UpdateAsync("last", static last => last + 1, cancellation: gone)
);

app.MapGet("/tickets", async (IReplicatedDictionary<string, long> tickets, CancellationToken gone) =>
    (await tickets.GetAsync("last", cancellation: gone))?.Value ?? 0
);

// One order at a time for each cake, whichever machine takes it.
app.MapPost(
    "/cakes/{cake}",
    async (string cake, string guest, IGraftLocks locks, Books books, CancellationToken gone) =>
    {
        await using GraftLock held = await locks.AcquireAsync($"cake-{cake}", gone);
        return books.Write($"cake-{cake}", held.Fence, guest)
            ? Results.Ok(held.Fence.Value)
            : Results.Conflict("Somebody else has this cake by now.");
    }
);

// A basket is there on all machines, for as long as the cache has room.
app.MapPost("/baskets/{guest}", (string guest, string bread, IDistributedCache baskets, CancellationToken gone) =>
    baskets.SetStringAsync(guest, bread, gone)
);

app.MapGet("/baskets/{guest}", (string guest, IDistributedCache baskets, CancellationToken gone) =>
    baskets.GetStringAsync(guest, gone)
);

// A price that is set on one machine holds on all.
app.MapPost("/price", (long cents, IGraftSettings settings, CancellationToken gone) =>
    settings.SetAsync("Price", $"{cents}", gone)
);

app.MapGet("/price", (IConfiguration settings) => settings.GetValue<long>("Price"));

// What one machine has signed, the others can read.
app.MapPost("/receipts", (string guest, IDataProtectionProvider keys) =>
    keys.CreateProtector("receipt").Protect(guest)
);

app.MapGet("/receipts/{receipt}", (string receipt, IDataProtectionProvider keys) =>
    keys.CreateProtector("receipt").Unprotect(receipt)
);

app.MapGet("/books", (Books books) => books.Read());

app.MapGet("/jobs", (IGraftSchedule schedule, CancellationToken gone) => schedule.ListAsync(gone));

await app.RunAsync();

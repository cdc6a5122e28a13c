using Microsoft.EntityFrameworkCore;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddDbContextPool<Theatre>(options =>
    options.UseGraft(builder.Configuration.GetConnectionString("Theatre"))
);
builder.Services.AddHealthChecks().AddDbContextCheck<Theatre>();
WebApplication app = builder.Build();

await using (AsyncServiceScope scope = app.Services.CreateAsyncScope())
{
    await scope.ServiceProvider.GetRequiredService<Theatre>().Database.EnsureCreatedAsync();
}

app.MapHealthChecks("/health");

app.MapGet("/", (Theatre theatre, CancellationToken gone) =>
    theatre.Seats.Where(seat => seat.Guest == null).Select(seat => seat.Id).ToListAsync(gone)
);

app.MapPut("/{id:int}", async (int id, string guest, Theatre theatre, CancellationToken gone) =>
{
    Seat? seat = await theatre.Seats.FindAsync([id], gone);
    if (seat is null)
    {
        return Results.NotFound();
    }

    if (seat.Guest is not null)
    {
        return Results.Conflict($"Seat {id} is taken.");
    }

    seat.Guest = guest;
    try
    {
        await theatre.SaveChangesAsync(gone);
        return Results.Ok($"Seat {id} is yours, {guest}.");
    }
    catch (DbUpdateConcurrencyException)
    {
        return Results.Conflict($"Somebody else has just taken seat {id}.");
    }
});

await app.RunAsync();

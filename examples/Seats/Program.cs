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

app.MapGet("/", (Theatre theatre, CancellationToken cancellationToken) =>
    theatre.Seats.Where(seat => seat.Guest == null).Select(seat => seat.Id).ToListAsync(cancellationToken)
);

app.MapPut("/{id:int}", async (int id, string guest, Theatre theatre, CancellationToken cancellationToken) =>
{
    Seat? seat = await theatre.Seats.FindAsync([id], cancellationToken);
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
        await theatre.SaveChangesAsync(cancellationToken);
        return Results.Ok($"Seat {id} is yours, {guest}.");
    }
    catch (DbUpdateConcurrencyException)
    {
        return Results.Conflict($"Another guest has just taken seat {id}.");
    }
});

await app.RunAsync();

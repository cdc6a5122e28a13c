using Graft.Coordination;

/// <summary>The bakery's only oven: a singleton service that runs on one node at a time.</summary>
internal sealed class Oven(Books books) : LeaderService
{
    protected override async Task ExecuteAsync(LeaderTerm term, CancellationToken ended)
    {
        for (int loaf = 1; books.Write("oven", term.Fence, $"loaf {loaf}"); loaf++)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(100), ended);
        }
    }
}

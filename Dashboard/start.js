// Starts the page, once all functions are there.
arrive();
poll();
